using System.Diagnostics;
using Azure.Storage.Blobs;
using Orleans.Raft.Backups.Azure;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Azurite on loopback, with one container. Use it in an <see cref="OwnNetwork"/>, because it sets a variable.</summary>
internal sealed class AzuriteServer : IDisposable
{
    public const string Container = "backups";

    private static readonly string s_key = Convert.ToBase64String("made up"u8);

    private readonly int _port = ReservedPorts.Next();
    private readonly Process _process;

    public AzuriteServer()
    {
        // The shell ends the server when this process closes its input, however that happens.
        _process = Process.Start(new ProcessStartInfo("sh",
        [
            "-c", "\"$@\" >/dev/null </dev/null & read _; kill -9 $!; wait", "sh", Program!, "--blobHost", "127.0.0.1",
            "--blobPort", $"{_port}", "--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent",
        ])
        { RedirectStandardInput = true, Environment = { ["AZURITE_ACCOUNTS"] = $"test:{s_key}" } })!;
        Environment.SetEnvironmentVariable(AzurePlace.ConnectionVariable, Connection);
    }

    public static string? Program { get; } = InstalledProgram.Find("azurite-blob");

    public string Connection => $"DefaultEndpointsProtocol=http;AccountName=test;AccountKey={s_key};BlobEndpoint=http://127.0.0.1:{_port}/test";

    /// <summary>Waits until the server answers, and makes the container.</summary>
    public Task ReadyAsync() => RaftTestCluster.WaitAsync("Azurite answers", async () =>
    {
        try
        {
            await new BlobContainerClient(Connection, Container, new BlobClientOptions { Retry = { MaxRetries = 0 } }).CreateIfNotExistsAsync();
            return true;
        }
        catch (Azure.RequestFailedException)
        {
            return false;
        }
    });

    public void Dispose()
    {
        _process.StandardInput.Close();
        _process.WaitForExit();
        _process.Dispose();
    }
}

internal sealed class AzuriteFactAttribute : ProbingFactAttribute
{
    public override string? Probe() => InstalledProgram.WhyNot("azurite-blob") ?? OwnNetwork.Obstacle;
}
