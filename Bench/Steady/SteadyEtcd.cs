using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Three members of etcd with TLS, which the script <c>Bench/etcd-cluster</c> starts and stops.</summary>
internal sealed class SteadyEtcd(string parentDirectory) : ISteadyStore
{
    private static readonly TimeSpan s_scriptTimeout = TimeSpan.FromMinutes(3);

    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "etcd");
    private IReadOnlyList<string> _endpoints = [];
    private EtcdLeaderClient? _client;

    public string Name { get; private set; } = "etcd";

    public IEnumerable<int> ProcessIds => Enumerable.Range(1, ISteadyStore.Servers).Select(member =>
        int.Parse(File.ReadAllText(Path.Combine(Folder, $"{member}.pid")), CultureInfo.InvariantCulture));

    /// <summary>The script removes this folder when it stops the members.</summary>
    private string Folder => Path.Combine(_data.Path, "members");

    public async Task StartAsync(CancellationToken token) =>
        _endpoints = (await RunScriptAsync(["start"], token)).Lines[^1].Split(',');

    public async Task ConnectAsync(CancellationToken token)
    {
        _client = new EtcdLeaderClient(
            _endpoints, X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Folder, "tls.crt")));
        await _client.FindLeaderAsync().WaitAsync(token);
        Name = $"etcd {_client.Version}";
    }

    public Task PutAsync(byte[] key, byte[] value) => _client!.PutAsync(key, value);

    public Task<int?> GetLengthAsync(byte[] key) => _client!.GetLengthAsync(key);

    public Task<int> FindLeaderAsync(CancellationToken token) => _client!.FindLeaderAsync().WaitAsync(token);

    public Task StopAsync(int server, bool kills, CancellationToken token) =>
        RunScriptAsync(["signal", $"{server + 1}", kills ? "KILL" : "TERM"], token);

    public Task ResumeAsync(int server, CancellationToken token) => RunScriptAsync(["resume", $"{server + 1}"], token);

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        using (_data) await RunScriptAsync(["stop"], CancellationToken.None);
    }

    private Task<ChildResult> RunScriptAsync(string[] arguments, CancellationToken token)
    {
        string root = ProgramFiles.Repository
            ?? throw new BenchException("etcd needs Bench/etcd-cluster. Run Bench from a folder of the repository.");
        var script = new ProcessStartInfo(Path.Combine(root, "Bench", "etcd-cluster"), arguments);
        (script.Environment["ETCD_CLUSTER_DIR"], script.Environment["ETCD_CLUSTER_TLS"]) = (Folder, "1");
        return ChildProcess.RunAsync(script, input: "", s_scriptTimeout, token);
    }
}
