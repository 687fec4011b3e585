using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.TestingHost;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos that get new builds one by one, and the model of their customers.</summary>
internal sealed class TeamLife(Random random, ITestOutputHelper output) : IAsyncDisposable
{
    private const int Customers = 10;
    private const int Teams = 3;

    private readonly Dictionary<int, CustomerFacts> _model = [];

    /// <summary>The customers that had left while all running silos had the rule for that.</summary>
    private readonly HashSet<int> _mayExpire = [];

    /// <summary>Those of them that a silo with the rule has written since then.</summary>
    private readonly HashSet<int> _mustExpire = [];

    /// <summary>The vouchers' amounts, or zero. They outlast the builds that lack their class.</summary>
    private readonly int[] _vouchers = new int[3];

    private readonly string?[] _visits = new string?[Customers];
    private readonly TeamRecords _records = new();

    private InProcessTestCluster _cluster = null!;
    private TeamBuild _starting = null!;
    private int _writes;

    /// <summary>Whether a rollback, or the deployment of a first unique index, is under way.</summary>
    private bool _mayLackIndex;

    private IEnumerable<TeamBuild> Builds => _cluster.Silos.Select(BuildOf);

    private StateRows Rows => _cluster.Silos[0].ServiceProvider.GetRequiredService<SiloStates>().Rows;

    public static async Task<TeamLife> BeginAsync(TeamBuild build, Random random, ITestOutputHelper output)
    {
        var life = new TeamLife(random, output) { _starting = build };
        life._cluster = SharedCluster.Build(3, silo => life._starting.Configure(silo.ConfigureServices(all => all.AddSingleton(life._records))), _ => { });
        await life._cluster.DeployAsync();
        output.WriteLine($"start with {build}");
        await life.WorkAsync();
        return life;
    }

    /// <summary>Follows the manual: an index is dropped before the build without it is deployed.</summary>
    /// <param name="silos">How many silos get the build at most.</param>
    public async Task DeployAsync(TeamBuild build, int silos = int.MaxValue)
    {
        foreach (IndexShape shape in await ReadShapesAsync())
            if (!build.ListIndexes().Contains(shape.Name)) await RunAsync($"state drop {shape.Name}");
        _mayLackIndex = !(await ReadShapesAsync()).Any(shape => shape.IsUnique);
        await RestartAsync(build, silos);
    }

    /// <summary>Nobody prepares a rollback. Afterwards the team does only what a health check tells it.</summary>
    public async Task RollBackAsync(TeamBuild build)
    {
        _mayLackIndex = true;
        await RestartAsync(build, int.MaxValue);
        while (await PassByAsync() is (WriteResult.SiloLacksIndex, var silo))
            await RunAsync(await WaitForAdviceAsync(silo));
        _mayLackIndex = false;
        await WorkAsync();
    }

    private async Task RestartAsync(TeamBuild build, int silos)
    {
        _starting = build;
        foreach (InProcessSiloHandle silo in _cluster.Silos.Where(one => BuildOf(one) != build).Take(silos).ToArray())
        {
            output.WriteLine($"deploy {build}");
            _mustExpire.Clear();
            NoteExpiry(_cluster.Silos.Except([silo]).Select(BuildOf));
            await _cluster.RestartSiloAsync(silo);
            await Wait.UntilAsync(() => Task.FromResult(_cluster.Silos.All(KnowsAll)));
            NoteExpiry(Builds);
            await WorkAsync();
        }
        await Wait.UntilAsync(async () => Builds.Any(one => one != build)
            || !build.ListIndexes().Except((await ReadShapesAsync()).Select(shape => shape.Name)).Any());
    }

    /// <summary>After a restart the events can take some seconds, so a test waits for them only once.</summary>
    public async Task CompareFeedAsync()
    {
        await DeployAsync(_starting with { HasFeed = true }, silos: 1);
        await _records.CompareFeedAsync();
    }

    public async Task<long[]> ListIndexesAsync() =>
        [.. (await Rows.Catalog.ReadAsync(default)).Indexes.Select(index => index.Id).Order()];

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    private static TeamBuild BuildOf(InProcessSiloHandle silo) => silo.ServiceProvider.GetRequiredService<TeamBuild>();

    private bool KnowsAll(InProcessSiloHandle silo) => _cluster.Silos.Select(one => one.SiloAddress).ToHashSet()
        .SetEquals(silo.ServiceProvider.GetRequiredService<IClusterManifestProvider>().Current.Silos.Keys);

    private ICustomerGrain Grain(int key) => _cluster.Client.GetGrain<ICustomerGrain>($"{key}");

    private void NoteExpiry(IEnumerable<TeamBuild> running)
    {
        if (running.All(build => build.Expiry == Expiry.WhenLeft))
            _mayExpire.UnionWith(_model.Where(one => one.Value.HasLeft).Select(one => one.Key));
    }

    private async Task RunAsync(string command) =>
        Assert.Equal("OK", await SharedCluster.RunAsync(_cluster.Client.ServiceProvider, command));

    private async Task<IndexShape[]> ReadShapesAsync() => [.. (await Rows.Catalog.ReadAsync(default)).Indexes
        .Select(index => index.Shape).Where(shape => shape.Name != "amount")];

    /// <summary>Waits until a silo's health names a command for an index that exists.</summary>
    private async Task<string> WaitForAdviceAsync(SiloAddress silo)
    {
        var jobs = _cluster.Silos.Single(one => one.SiloAddress.Equals(silo)).ServiceProvider.GetService<JobBoard>()!;
        string? advice = null;
        await Wait.UntilAsync(async () => (advice = (await ReadShapesAsync()).Select(one => $"state drop {one.Name}")
            .FirstOrDefault(command => jobs.Problem?.Contains(command) == true)) is not null);
        return advice!;
    }

    /// <summary>A customer with a new key comes and goes, and must leave no row for good.</summary>
    private async Task<(WriteResult Result, SiloAddress Silo)> PassByAsync()
    {
        string key = $"passer-{++_writes}-by";
        var grain = _cluster.Client.GetGrain<ICustomerGrain>(key);
        (WriteResult, SiloAddress) written = await grain.Write(new(key, key, "team 0", HasLeft: false), visit: null);
        await grain.Write(facts: null, visit: null);
        await foreach (KeyValueEntry row in Rows.Store.ScanAsync(KeyRange.Prefix(ProviderKeys.Root)))
        {
            if (ProviderKeys.Describe(row.Key) is var text && text.Contains(key) && !text.Contains("/directory/"))
                Assert.False(await Rows.Store.ReadAsync(row.Key) is { TimeLeft: null }, $"{text} stays for good.");
        }
        return written;
    }

    private async Task WorkAsync()
    {
        foreach (SiloStates silo in _cluster.Silos.Select(one => one.ServiceProvider.GetRequiredService<SiloStates>()))
            foreach (StateRules rules in silo.AllRules) await silo.Indexes.RegisterAsync(rules, default);
        // After a query, the index is ready.
        await CompareIndexesAsync();
        for (int call = 0; call < 30; call++)
        {
            int key = random.Next(Customers);
            await (random.Next(6) switch { 0 => Grain(key).Leave(), 1 => CompareAsync(key), _ => WriteAsync(key) });
        }
        await PassByAsync();
        await UseVouchersAsync();
        foreach (int key in _mustExpire.ToArray()) await Wait.UntilAsync(async () => await Grain(key).Read() is null);
        for (int key = 0; key < Customers; key++) await CompareAsync(key);
        await CompareIndexesAsync();
        InProcessSiloHandle reader = _cluster.Silos[random.Next(_cluster.Silos.Count)];
        var states = reader.ServiceProvider.GetRequiredService<IGrainStates>();
        await (BuildOf(reader).IsRenamed ? _records.CompareHistoriesAsync<Buyer>(states) : _records.CompareHistoriesAsync<Customer>(states));
    }

    private async Task WriteAsync(int key)
    {
        // Without the index, equal emails would rightly make its next build fail.
        int[] holders = [.. _model.Keys.Where(other => other != key && !_mayExpire.Contains(other)).Order()];
        bool takes = random.Next(4) == 0 && holders.Length > 0 && (await ReadShapesAsync()).Any(one => one.IsUnique);
        string email = takes ? _model[holders[random.Next(holders.Length)]].Email : $"{++_writes}@example.org";
        CustomerFacts? facts = !takes && random.Next(8) == 0
            ? null
            : new($"name {++_writes}", email, $"team {random.Next(Teams)}", HasLeft: random.Next(5) == 0);
        string? visit = facts is not null && random.Next(3) == 0 ? $"visit {_writes}" : null;
        Recorder[] begun = Array.FindAll((await Rows.Catalog.ReadAsync(default)).Recorders, one => one.Kinds is [{ Since: not null }]);

        (WriteResult result, SiloAddress silo) = await Grain(key).Write(facts, visit);
        TeamBuild build = BuildOf(_cluster.Silos.Single(one => one.SiloAddress.Equals(silo)));
        output.WriteLine($"write {key} = {facts} {visit} on {build}: {result}");
        Assert.True(result switch
        {
            WriteResult.Written => !takes,
            WriteResult.ValueIsTaken => takes,
            WriteResult.SiloLacksIndex => _mayLackIndex && await WaitForAdviceAsync(silo) is not null,
            _ => _mayExpire.Contains(key),
        }, $"The model does not expect {result}.");
        if (result != WriteResult.Written) return;
        Forget(key);
        _visits[key] = visit ?? _visits[key];
        if (facts is not null)
        {
            _records.NoteWrite(Grain(key).GetGrainId(), _model[key] = facts,
                isKept: build.HistoryDays > 0 || begun.Any(one => one.Feed is null), isPublished: build.HasFeed || begun.Any(one => one.Feed is not null));
        }
        NoteExpiry(Builds);
        if (_mayExpire.Contains(key) && Builds.Distinct().Count() == 1) _mustExpire.Add(key);
    }

    private async Task UseVouchersAsync()
    {
        (int key, int amount) = (random.Next(_vouchers.Length), ++_writes);
        if (await Voucher(key).TryWrite(amount)) _vouchers[key] = amount;
        else Assert.Contains(Builds, build => !build.HasVouchers);
        output.WriteLine($"vouchers: {string.Join(' ', _vouchers)}");
        for (key = 0; key < _vouchers.Length; key++) Assert.Equal(_vouchers[key], await Voucher(key).Read() ?? _vouchers[key]);
        Assert.EndsWith($"({_vouchers.Count(one => one > 0)} rows)",
            await SharedCluster.RunAsync(_cluster.Client.ServiceProvider, "state list voucher", TextWriter.Null));

        IVoucherGrain Voucher(int key) => _cluster.Client.GetGrain<IVoucherGrain>($"{key}");
    }

    private void Forget(int key)
    {
        _model.Remove(key);
        _mayExpire.Remove(key);
        _mustExpire.Remove(key);
    }

    private async Task CompareAsync(int key)
    {
        CustomerFacts? read = await Grain(key).Read();
        if (read is null && _mayExpire.Contains(key)) Forget(key);
        Assert.Equal(_model.GetValueOrDefault(key), read);
        Assert.Equal((_visits[key], _visits[key]), await Grain(key).ReadVisit());
    }

    private async Task CompareIndexesAsync()
    {
        foreach (InProcessSiloHandle silo in _cluster.Silos)
        {
            var states = silo.ServiceProvider.GetRequiredService<IGrainStates>();
            TeamBuild build = BuildOf(silo);
            foreach (string index in build.ListIndexes().Intersect((await ReadShapesAsync()).Select(one => one.Name)))
                await (build.IsRenamed ? CompareAsync(states.Index<Buyer>(index)) : CompareAsync(states.Index<Customer>(index)));
            if (!build.HasVouchers) continue;
            Assert.Equal(_vouchers.Where(amount => amount > 0).Order(),
                (await ReadAllAsync(states.Index<Voucher>("amount"))).Select(found => found.State.Amount));
        }
    }

    private async Task CompareAsync<T>(IStateIndex<T> index) where T : ICustomerState
    {
        List<StoredState<T>> all = await ReadAllAsync(index);
        Assert.Equal(_model.Where(one => !_mayExpire.Contains(one.Key)).OrderBy(one => one.Key).Select(one => one.Value),
            all.Select(state => (Key: int.Parse($"{state.Id.Key}", null), Facts: state.State.Get()))
                .Where(one => !_mayExpire.Contains(one.Key)).OrderBy(one => one.Key).Select(one => one.Facts));
        Assert.InRange(await index.CountRangeAsync(null, null), _model.Count - _mayExpire.Count, _model.Count);
        Assert.Equal(Enumerable.Reverse(all).Where(Stays).Take(3).Select(state => state.Id),
            await index.ReverseRangeAsync(null, null, limit: 3 + _mayExpire.Count).Where(Stays).Take(3).Select(state => state.Id).ToListAsync());

        bool Stays(StoredState<T> state) => !_mayExpire.Contains(int.Parse($"{state.Id.Key}", null));
    }

    private static async Task<List<StoredState<T>>> ReadAllAsync<T>(IStateIndex<T> index)
    {
        List<StoredState<T>>? found = null;
        await Wait.UntilAsync(async () =>
        {
            try
            {
                found = await index.RangeAsync(null, null).ToListAsync();
            }
            catch (UnavailableException building) when (building.Message.Contains(" built"))
            {
            }
            return found is not null;
        });
        return found!;
    }
}
