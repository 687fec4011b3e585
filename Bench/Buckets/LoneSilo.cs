using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>A cluster of one silo process, and a client of it. Its name is its access key at the bucket.</summary>
internal sealed class LoneSilo(SiloCluster silos, SiloClient client, TimeSpan startTook) : IAsyncDisposable
{
    public IKeyValueStore Store => client.Silos.Store;

    public TimeSpan StartTook => startTook;

    public static async Task<LoneSilo> StartAsync(string parent, string name, string[] options, CancellationToken token)
    {
        string directory = Directory.CreateDirectory(Path.Combine(parent, name)).FullName;
        // It lists the ports of an earlier start.
        File.Delete(Path.Combine(directory, "membership.json"));
        // The silo inherits these, and so never uses this machine's own credentials.
        foreach (string variable in Environment.GetEnvironmentVariables().Keys)
            if (variable.StartsWith("AWS_", StringComparison.Ordinal)) Environment.SetEnvironmentVariable(variable, null);
        Environment.SetEnvironmentVariable("AWS_ACCESS_KEY_ID", name);
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", "made-up");
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        Environment.SetEnvironmentVariable("AWS_CONFIG_FILE", Path.Combine(directory, "none"));
        Environment.SetEnvironmentVariable("AWS_SHARED_CREDENTIALS_FILE", Path.Combine(directory, "none"));
        Environment.SetEnvironmentVariable("no_proxy", "127.0.0.1");
        var silos = new SiloCluster(directory, SiloSeat.OnLoopback(1), 1, options);
        try
        {
            var watch = Stopwatch.StartNew();
            silos.StartMissing();
            await silos.ReadyAsync(token);
            TimeSpan took = watch.Elapsed;
            return new LoneSilo(silos, await SiloClient.ConnectAsync(silos.Gateways, TimeSpan.FromMinutes(1), token), took);
        }
        catch
        {
            silos.Dispose();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (silos) await client.DisposeAsync();
    }
}
