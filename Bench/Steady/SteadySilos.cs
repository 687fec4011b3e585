using System.Diagnostics;
using System.Security.Cryptography;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Closed silos with default settings, called through <see cref="IKvGrain"/> and the library.</summary>
/// <param name="program">The assembly of the silo program.</param>
internal sealed class SteadySilos(string name, string program, string parentDirectory) : ISteadyStore
{
    private static readonly TimeSpan s_pollPeriod = TimeSpan.FromSeconds(0.5);

    /// <summary>The controller has finished once it has changed nothing for this long.</summary>
    private static readonly TimeSpan s_quietTime = TimeSpan.FromSeconds(12);

    private static readonly TimeSpan s_settleTimeout = TimeSpan.FromMinutes(15);

    private readonly ScratchDirectory _data = ScratchDirectory.Create(parentDirectory, "steady");
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private SiloCluster? _silos;
    private SiloClient? _client;
    private IKvGrain? _grain;

    public string Name => name;

    public IEnumerable<int> ProcessIds => Enumerable.Range(0, SiloCluster.Count).Select(_silos!.ProcessIdOf);

    private IClusterAdministration Administration => _client!.Silos.Administration;

    public Task StartAsync(CancellationToken token)
    {
        _silos = ScaleCluster.CreateSilos(_data.Path, program, []);
        _silos.Variables[CartSilo.SecretVariable] = _secret;
        _silos.StartMissing();
        return _silos.ReadyAsync(token);
    }

    public async Task ConnectAsync(CancellationToken token)
    {
        _client = await SiloClient.ConnectWithAsync(_silos!.Gateways,
            client => client.AddOrleansRaftClient().UseOrleansRaftSecurity(security => security.Secret = _secret),
            token);
        _grain = _client.Grain;
    }

    public Task PutAsync(byte[] key, byte[] value) => _grain!.Put(key, value);

    public async Task<int?> GetLengthAsync(byte[] key) => (await _grain!.Get(key))?.Length;

    public async Task<int> FindLeaderAsync(CancellationToken token)
    {
        IReadOnlyList<GroupOverview> groups = await ListGroupsAsync(token);
        return Enumerable.Range(0, SiloCluster.Count).MaxBy(silo =>
            groups.Where(group => group.Leader?.Value == SiloCluster.NameOf(silo)).Sum(group => group.Bytes));
    }

    public Task StopAsync(int server, bool kills, CancellationToken token) =>
        kills ? Task.Run(() => _silos!.Kill(server), token) : _silos!.TerminateAsync(server);

    /// <summary>Also waits until all groups are whole, as <c>kv wait</c> does in a rolling restart.</summary>
    public async Task ResumeAsync(int server, CancellationToken token)
    {
        _silos!.StartMissing();
        await _silos.ReadyAsync(token);
        var wholeness = new Wholeness([SiloCluster.NameOf(server)]);
        var waiting = Stopwatch.StartNew();
        while (wholeness.FindProblems(await Administration.GetStatusAsync(token)) is [var problem, ..])
        {
            if (waiting.Elapsed > s_settleTimeout)
                throw new BenchException($"The groups are not whole after {s_settleTimeout}: {problem}.");
            await Task.Delay(s_pollPeriod, token);
        }
    }

    /// <summary>Starts a fourth silo, and waits until it serves.</summary>
    public Task JoinAsync(CancellationToken token) => _silos!.Ready(_silos.Join()).WaitAsync(token);

    public async Task AddGroupsAsync(int count, CancellationToken token) => await Administration.CompleteAsync(
        new GrowGroupsRequest((await ListGroupsAsync(token)).Count + count), TimeProvider.System,
        cancellationToken: token);

    /// <summary>Waits until the newest silo has replicas, and replicas and leaders no longer move.</summary>
    /// <param name="newest">The number of that silo, from 0.</param>
    /// <returns>How long ago the last change was.</returns>
    public async Task<TimeSpan> WaitForBalanceAsync(int newest, CancellationToken token)
    {
        (Stopwatch waiting, Stopwatch quiet) = (Stopwatch.StartNew(), Stopwatch.StartNew());
        string before = "";
        while (quiet.Elapsed < s_quietTime)
        {
            if (waiting.Elapsed > s_settleTimeout)
                throw new BenchException($"The silos have not balanced their groups within {s_settleTimeout}.");
            await Task.Delay(s_pollPeriod, token);
            IReadOnlyList<GroupOverview> groups = await ListGroupsAsync(token);
            ReplicaPlacement[] replicas = [.. groups.SelectMany(group => group.Descriptor.Replicas)];
            string layout = string.Join(' ', groups.Select(group => group.Leader)) + string.Join(' ', replicas);
            if (layout != before || groups.Any(group => group.Operation is not null)
                || !Array.Exists(replicas, replica => replica.Node.Value == SiloCluster.NameOf(newest)))
            {
                quiet.Restart();
            }
            before = layout;
        }
        return quiet.Elapsed;
    }

    public async ValueTask DisposeAsync()
    {
        using (_data)
        using (_silos)
        {
            if (_client is not null) await _client.DisposeAsync();
        }
    }

    private async Task<IReadOnlyList<GroupOverview>> ListGroupsAsync(CancellationToken token) =>
        (await Administration.CompleteAsync(new ListGroupsRequest(), TimeProvider.System, cancellationToken: token))
            .Groups;
}
