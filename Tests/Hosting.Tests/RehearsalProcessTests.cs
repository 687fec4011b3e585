using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Newtonsoft.Json;
using Orleans.Raft.Testing;
using Orleans.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.Hosting.Tests;

/// <summary>Rehearses <c>samples/Counter</c> as a pipeline would, on a backup that a silo has taken.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class RehearsalProcessTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("rehearsal-").FullName;

    private string Backups => Path.Combine(_directory, "backups");

    [Fact]
    public async Task A_rehearsal_ends_with_its_verdict_and_changes_no_file()
    {
        await BackUpFormerCounterAsync();
        string[] before = ListFiles();

        Assert.Matches("^1 (.|\n)*FINDING  CounterState.Extra: loses its value .*in 1 state, such as counter/a",
            await RehearseAsync(Backups));
        Assert.Matches(
            "^0 (.|\n)*Passed", await RehearseAsync(Backups, "--OrleansRaft:RehearseAccept=CounterState.Extra"));
        Assert.Matches("^2 .*could not run", await RehearseAsync(Path.Combine(_directory, "missing")));
        Assert.Equal(before, ListFiles());
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private string[] ListFiles() =>
        [.. new DirectoryInfo(_directory).EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
        .Select(file => $"{file.FullName} {(file as FileInfo)?.LastWriteTimeUtc.Ticks}").Order()];

    private async Task BackUpFormerCounterAsync()
    {
        using var ports = new TestClusterPortAllocator();
        (int port, _) = ports.AllocateConsecutivePortPairs(3);
        Directory.CreateDirectory(Backups);
        using IHost silo =
            Host.CreateEmptyApplicationBuilder(new()).UseOrleans(builder => builder.UseOrleansRaft(options =>
        {
            (options.DataDirectory, options.SiloPort, options.GatewayPort, options.SeedPort) =
                (Path.Combine(_directory, "data"), port, 0, port + 1);
            (options.Backup.To, options.Backup.Every) = (Backups, TimeSpan.FromSeconds(1));
        })).Build();
        using var backups = new WrittenBackups();
        silo.Services.GetRequiredService<ILoggerFactory>().AddProvider(backups);
        await silo.StartAsync();
        await silo.Services.GetRequiredService<IGrainStorage>().WriteStateAsync(
            "counter", GrainId.Create("counter", "a"), new GrainState<Untyped>(new()));
        // The next backup may have begun before the write.
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        for (int left = backups.Count.CurrentCount + 2; left > 0; left--) await backups.Count.WaitAsync(deadline.Token);
        await silo.StopAsync();
    }

    /// <returns>The exit code and all output.</returns>
    private async Task<string> RehearseAsync(string source, params string[] more)
    {
        // These are production's settings, none of which may take effect.
        using Process process = Process.Start(new ProcessStartInfo("dotnet", [typeof(CounterState).Assembly.Location,
            $"--OrleansRaft:Rehearse={source}", $"--OrleansRaft:Backup:To={Backups}",
            $"--OrleansRaft:RestoreFrom={Backups}",
            $"--OrleansRaft:DataDirectory={Path.Combine(_directory, "new")}", .. more])
        {
            WorkingDirectory = _directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["TMPDIR"] = _directory, ["DOTNET_EnableDiagnostics"] = "0" },
        })!;
        string[] said =
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return $"{process.ExitCode} {string.Concat(said)}";
    }

    /// <summary>Counts the log's messages about finished backups.</summary>
    private sealed class WrittenBackups : ILoggerProvider, ILogger
    {
        public SemaphoreSlim Count { get; } = new(0);

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            if (eventId.Id == 344) Count.Release();
        }

        public void Dispose() => Count.Dispose();
    }

    /// <summary>The state of an earlier build. Its JSON names no class.</summary>
    [JsonConverter(typeof(Writer))]
    public sealed class Untyped;

    public sealed class Writer : JsonConverter<Untyped>
    {
        public override void WriteJson(JsonWriter writer, Untyped? value, JsonSerializer serializer) =>
            writer.WriteRawValue("""{"Value":5,"Extra":7,"$defaults":"$null"}""");

        public override Untyped ReadJson(JsonReader reader, Type objectType, Untyped? existingValue,
            bool hasExistingValue, JsonSerializer serializer) => throw new NotSupportedException();
    }
}
