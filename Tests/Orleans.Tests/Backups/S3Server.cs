using System.Diagnostics;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>SeaweedFS on loopback, with one bucket and one user. Use it in an <see cref="OwnNetwork"/>.</summary>
internal sealed class S3Server : IDisposable
{
    public const string Bucket = "backups";

    private const string AccessKey = OwnNetwork.AccessKey, SecretKey = OwnNetwork.SecretKey;

    private readonly string _directory = Directory.CreateTempSubdirectory("s3-").FullName;
    private readonly int _port = ReservedPorts.Next();
    private readonly Process _process;

    public S3Server()
    {
        string users = Path.Combine(_directory, "users.json");
        File.WriteAllText(users, $$"""
            {"identities": [{"name": "tester", "actions": ["Admin", "Read", "Write", "List"],
              "credentials": [{"accessKey": "{{AccessKey}}", "secretKey": "{{SecretKey}}"}]}]}
            """);
        string[] ports = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
            "filer.port.grpc", "s3.port.grpc"];
        // The shell ends the server when this process closes its input, however that happens.
        _process = Process.Start(new ProcessStartInfo("sh",
        [
            "-c", "\"$@\" >log 2>&1 </dev/null & read _; kill -9 $!; wait", "sh", Program!, "server", "-s3",
            $"-dir={_directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
            "-master.peers=none", $"-s3.config={users}",
            $"-s3.port={_port}", "-s3.port.iceberg=0", "-master.volumeSizeLimitMB=64", "-volume.max=100",
            $"-s3.localSocket={_directory}/s3", $"-filer.localSocket={_directory}/filer", "-volume.minFreeSpace=0",
            .. ports.Select(name => $"-{name}={ReservedPorts.Next()}"),
        ])
        { WorkingDirectory = _directory, RedirectStandardInput = true })!;
    }

    public static string? Program { get; } = InstalledProgram.Find("weed");

    private string Endpoint => $"http://127.0.0.1:{_port}";

    public string PlaceOf(string prefix, string bucket = Bucket) => $"s3://{bucket}/{prefix}?endpoint={Endpoint}";

    /// <summary>Waits until the server stores objects, and makes the bucket.</summary>
    public async Task ReadyAsync()
    {
        using var client = new AmazonS3Client(new BasicAWSCredentials(AccessKey, SecretKey),
            new AmazonS3Config { ServiceURL = Endpoint, ForcePathStyle = true, MaxErrorRetry = 0 });
        await RaftTestCluster.WaitAsync("the S3 server stores objects", async () =>
        {
            try
            {
                await ((IAmazonS3)client).EnsureBucketExistsAsync(Bucket);
                return (await client.PutObjectAsync(new() { BucketName = Bucket, Key = "probe", ContentBody = "1" }))
                    .HttpStatusCode == HttpStatusCode.OK;
            }
            catch (Exception failure) when (failure is HttpRequestException or AmazonS3Exception)
            {
                return false;
            }
        });
    }

    public void Dispose()
    {
        _process.StandardInput.Close();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}

internal sealed class S3FactAttribute : ProbingFactAttribute
{
    public override string? Probe() => InstalledProgram.WhyNot("weed") ?? OwnNetwork.Obstacle;
}
