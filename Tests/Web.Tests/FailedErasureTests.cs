using System.Net;
using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Web.Tests;

/// <summary>What the shell and the HTTP API say and audit if the store fails in the middle of an erasure.</summary>
public sealed class FailedErasureTests(Application application) : IClassFixture<Application>
{
    private readonly OnlyReport _audit = new();

    private IServiceProvider Services => application.Web.Services;

    private IClusterAdministration Administration => Services.GetRequiredService<IClusterAdministration>();

    [Fact]
    public async Task The_shell_says_that_some_versions_may_be_erased()
    {
        var session = new ShellSession(await PrepareAsync("shell"), Administration, null, null, new ShellOptions())
        {
            AuditLog = _audit,
        };
        using var output = new MemoryStream();
        Assert.Equal(1, await session.ExecuteAsync(["state", "erase-history", "draft", "shell"], output));
        Assert.StartsWith(
            "ERR OutcomeUnknown: state: Some versions may be erased.", Encoding.UTF8.GetString(output.ToArray()));
        await ExpectHalfFinishedAsync("shell");
    }

    [Fact]
    public async Task The_HTTP_API_says_that_some_versions_may_be_erased()
    {
        await using ServiceProvider services = new ServiceCollection().AddSingleton(await PrepareAsync("http"))
            .AddSingleton(Administration).AddSingleton<IAuditLog>(_audit).BuildServiceProvider();
        await using WebServer server = await WebServer.StartAsync(
            services, new OpenGate(), new IPEndPoint(IPAddress.Loopback, 0), NullLoggerFactory.Instance);
        using var api = new Api(server.Address);
        Answer answer = await api.SendAsync("DELETE /v1/state-history?type=draft&key=http");
        Assert.Equal("504 OutcomeUnknown unknown", answer.Result);
        Assert.StartsWith("Some versions may be erased.", $"{answer.Json["detail"]}");
        await ExpectHalfFinishedAsync("http");
    }

    [Fact]
    public async Task A_caller_that_may_only_read_is_told_so()
    {
        IKeyValueStore store = await PrepareAsync("reader");
        ((FailingStore)store).IsReadOnly = true;
        using var output = new MemoryStream();
        await new ShellSession(store, Administration, null, null, new ShellOptions())
            .ExecuteAsync(["state", "erase-history", "draft", "reader"], output);
        Assert.StartsWith("ERR AccessDenied", Encoding.UTF8.GetString(output.ToArray()));
    }

    /// <summary>Writes four versions, and returns a store that can erase only one of them.</summary>
    private async Task<IKeyValueStore> PrepareAsync(string key)
    {
        await Services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(key)
            .Write(new Draft(), new Draft(), new Draft(), new Draft());
        IKeyValueStore failing = DispatchProxy.Create<IKeyValueStore, FailingStore>();
        ((FailingStore)failing).Store = Services.GetRequiredService<IKeyValueStore>().ForProviders();
        return failing;
    }

    private async Task ExpectHalfFinishedAsync(string key)
    {
        AuditedAction action = await _audit.Action.Task.WaitAsync(Wait.Deadline);
        Assert.Equal(("state erase-history", AuditedAction.Unknown), (action.Name, action.Outcome));
        Assert.EndsWith($"grain=draft/{key}", Encoding.UTF8.GetString(action.Target));
        Answer repeated = await application.Api.SendAsync($"DELETE /raft/v1/state-history?type=draft&key={key}");
        Assert.Equal("""{"erased":2}""", repeated.Text);
    }

    /// <summary>Takes two transactions: one for the mark of the state's creation, and one for a version.</summary>
    public class FailingStore : DispatchProxy
    {
        private int _commits;

        public IKeyValueStore Store { get; set; } = null!;

        /// <summary>Whether all transactions are denied.</summary>
        public bool IsReadOnly { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(IKeyValueStore.CommitAsync)
            && (IsReadOnly || Interlocked.Increment(ref _commits) > 2)
                ? Task.FromException<TransactionResult>(IsReadOnly
                    ? new AccessDeniedException("The test allows no write.")
                    : new UnavailableException("The test has cut the connection."))
                : targetMethod.Invoke(Store, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
    }

    private sealed class OnlyReport : IAuditLog
    {
        public TaskCompletionSource<AuditedAction> Action { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void ActAs(string user) => Assert.NotEmpty(user);

        public Task<string?> ReportAsync(AuditedAction action)
        {
            Action.SetResult(action);
            return Task.FromResult<string?>(null);
        }
    }
}
