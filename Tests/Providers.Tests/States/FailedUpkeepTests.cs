using System.Reflection;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What the shell says if the store fails after a command has changed the catalog.</summary>
[Collection(nameof(SharedCluster))]
public sealed class FailedUpkeepTests(SharedCluster cluster)
{
    [Theory]
    [InlineData("drop email")]
    [InlineData("rebuild email")]
    [InlineData("stop-history class")]
    [InlineData("stop-feed class")]
    [InlineData("resend-feed class")]
    public async Task A_failure_after_the_first_commit_does_not_say_that_nothing_has_changed(string command)
    {
        string service = ProviderCluster.NewName();
        string[] kinds = [new StateKind(service, "Default", "user", "s").Prefix];
        var rows = new StateRows(cluster.Store, service, () => Task.FromResult(true), new(cluster.Store));
        await rows.Layout.RequireMovedAsync(default);
        await rows.Catalog.ChangeAsync(catalog => catalog.Reguard(kinds) with
        {
            Indexes = [new(1, new("class", "email", IsUnique: true), kinds)],
            Recorders = [.. new[] { null, new FeedStream("events", "users", 0) }.Select(feed =>
                new Recorder("class", feed) { Kinds = [new(kinds[0], 1)] })],
        }, default);

        Assert.StartsWith("ERR Unavailable", await RunAsync(commits: 0));
        Assert.StartsWith("ERR OutcomeUnknown: state: The change is stored", await RunAsync(commits: 1));
        await cluster.Store.DeleteAsync(IndexCatalog.KeyOf(service));

        async Task<string> RunAsync(int commits)
        {
            IKeyValueStore failing = DispatchProxy.Create<IKeyValueStore, FailingStore>();
            (((FailingStore)failing).Store, ((FailingStore)failing).CommitsLeft) = (cluster.Store, commits);
            using var output = new MemoryStream();
            var administration = cluster.Silo.GetRequiredService<IClusterAdministration>();
            await new ShellSession(failing, administration, null, null, new())
                .ExecuteAsync(["state", .. command.Split(' '), "--service", service], output);
            return Encoding.UTF8.GetString(output.ToArray());
        }
    }

    public class FailingStore : DispatchProxy
    {
        public IKeyValueStore Store { get; set; } = null!;

        public int CommitsLeft { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(IKeyValueStore.CommitAsync) && CommitsLeft-- <= 0
                ? Task.FromException<TransactionResult>(new UnavailableException("The test has cut the connection."))
                : targetMethod.Invoke(Store, BindingFlags.DoNotWrapExceptions, binder: null, args, culture: null);
    }
}
