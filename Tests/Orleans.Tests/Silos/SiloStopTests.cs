using System.Diagnostics;
using Orleans.Raft.Client;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tests a silo process that cannot stop gracefully, because another process has locked its membership file.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class SiloStopTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("stop-").FullName;
    private readonly int _gatewayPort = FreePort();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_second_signal_ends_a_silo_at_once_unless_it_comes_within_a_second()
    {
        using (ProgramProcess silo = Start())
        {
            await PutAsync(silo);
            using FileStream held = await HoldMembershipAsync();
            long start = Stopwatch.GetTimestamp();
            await RaftTestCluster.WaitAsync("it has ended, as signals come again and again", () =>
            {
                silo.Terminate();
                return silo.HasEnded;
            });
            // Signals within a second of the first one do not count.
            Assert.InRange(Stopwatch.GetElapsedTime(start), TimeSpan.FromSeconds(1), TimeSpan.MaxValue);
            await RequireEndedAtOnceAsync(silo, "a second signal came");
        }
        await RequireKeptAsync();
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_that_cannot_stop_is_ended_at_its_time_limit()
    {
        using (ProgramProcess silo = Start("--stop-within", "1"))
        {
            await PutAsync(silo);
            using FileStream held = await HoldMembershipAsync();
            TimeSpan limit = SiloRun.LimitOfStop(TimeSpan.FromSeconds(1));
            long start = Stopwatch.GetTimestamp();
            silo.Terminate();
            await RequireEndedAtOnceAsync(silo, $"silo-1 did not stop within {limit.TotalSeconds} s");
            Assert.InRange(Stopwatch.GetElapsedTime(start), limit, TimeSpan.MaxValue);
        }
        await RequireKeptAsync();
    }

    private static async Task RequireEndedAtOnceAsync(ProgramProcess silo, string why)
    {
        (int code, string output, string errors) = await silo.EndAsync();
        // The silo warns if a heartbeat falls due while the file is locked.
        IEnumerable<string> said = errors.Split('\n')
            .Where(line => !line.Contains("This silo cannot write its heartbeat", StringComparison.Ordinal)
                && !line.Contains(" info: Orleans.Raft", StringComparison.Ordinal));
        Assert.Equal((StopSignals.EndedAtOnce, "", $"ERR Stop: {why}; ended at once. Nothing acknowledged is lost.\n"),
            (code, output, string.Join('\n', said)));
    }

    private async Task PutAsync(ProgramProcess silo)
    {
        Assert.Equal("ready silo-1", await silo.ReadLineAsync());
        await using StoreClient client = await ConnectAsync();
        await client.Store.PutAsync("a", "kept");
    }

    private async Task RequireKeptAsync()
    {
        using ProgramProcess silo = Start();
        Assert.Equal("ready silo-1", await silo.ReadLineAsync());
        await using StoreClient client = await ConnectAsync();
        Assert.Equal("kept", await client.Store.GetTextAsync("a"));
    }

    /// <summary>Locks the membership file, as another silo does while it writes.</summary>
    private Task<FileStream> HoldMembershipAsync() =>
        new FileMembershipTable(Path.Combine(_directory, "membership.json")).LockAsync();

    private ProgramProcess Start(params string[] more) => ProgramProcess.Start("Silo",
    [
        "--name", "silo-1", "--nodes", "silo-1", "--data", _directory, "--silo-port", $"{FreePort()}", "--gateway-port",
        $"{_gatewayPort}", .. more,
    ]);

    private Task<StoreClient> ConnectAsync() =>
        StoreClient.ConnectAsync(client => client.UseGatewayHosts($"127.0.0.1:{_gatewayPort}"));
}
