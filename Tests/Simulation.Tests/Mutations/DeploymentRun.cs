using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>
/// A team deploys random providers to two silos, one after the other, and finishes its move when it can. A model of where
/// the data is says which silos must be refused, and which must not.
/// </summary>
internal sealed class DeploymentRun(StoreCluster cluster, RecordStore records, int seed, HashSet<string> seen)
{
    private const string States = "Default", Reminders = ElsewhereRow.Reminders;
    private const string Transactional = ElsewhereRow.Transactions + States;

    private static readonly string[] s_names = [States, Reminders, Transactional];

    private readonly Random _random = new(seed);
    private readonly string _service = $"team{seed}";
    private readonly Build?[] _silos = new Build?[2];
    private readonly List<string> _history = [];

    // The model: which data only another provider has, which the store has, and which is part of the move.
    private readonly HashSet<string> _outside = [], _inside = [], _moving = [];
    private MoveStage? _stage;

    // Whether transactional states were written to the default grain storage while another provider had it.
    private bool _isTransactionalInStorage;

    private bool IsUnfinished => _stage is MoveStage.Prepared or MoveStage.Moving;

    public static void Check(FaultPoints faults)
    {
        var cluster = StoreCluster.Start(new StoreClusterOptions { Seed = 1 });
        var records = new RecordStore(
            cluster.CreateClient(), new(cluster.Time, cluster.Scheduler, new Random(1).NextInt64) { Faults = faults });
        HashSet<string> seen = [];
        for (int seed = 1; seed <= 60; seed++) new DeploymentRun(cluster, records, seed, seen).Run();
        Assert.Superset(new HashSet<string>([.. Enum.GetNames<ProviderRefusal>(), "finished", .. s_names]), seen);
    }

    private void Run()
    {
        List<Build> builds = [new(ProviderUse.Other, ProviderUse.Other, _random.Next(2) == 0 ? ProviderUse.Other : null, [])];
        Deploy(builds[0]);
        for (int step = 0; step < 12; step++)
        {
            bool rollsBack = _random.Next(5) == 0;
            builds.Add(rollsBack ? builds[_random.Next(builds.Count)] : Change(_silos[0]!));
            Deploy(builds[^1]);
        }
    }

    private Build Change(Build build)
    {
        ProviderUse use = _random.GetItems([ProviderUse.Other, ProviderUse.Moving, ProviderUse.Own], 1)[0];
        build = build with { BeginEmpty = [.. s_names.Where(_ => _random.Next(6) == 0)] };
        return _random.Next(4) switch
        {
            0 => build with { States = use },
            1 => build with { Reminders = use },
            2 => build with { States = use, Reminders = use },
            _ => build with { Transactional = use == ProviderUse.Moving ? null : use },
        };
    }

    private void Deploy(Build build)
    {
        // A deployment ends at a silo that is refused, or because the team gives it up.
        for (int silo = 0; silo < _silos.Length && cluster.Run(() => TryStartAsync(build)); silo++)
        {
            _silos[silo] = build;
            if (_random.Next(5) == 0) return;
        }
        if (!IsUnfinished || !_silos.All(silo => silo is not null && _moving.SetEquals(silo.Moving))) return;
        bool onlyBegins = _stage == MoveStage.Prepared && _random.Next(2) == 0;
        cluster.Run(() => AdvanceAsync(onlyBegins ? MoveStage.Moving : MoveStage.Finished));
        if (IsUnfinished) return;
        seen.Add("finished");
        _outside.ExceptWith(_moving);
    }

    private async Task AdvanceAsync(MoveStage stage)
    {
        _history.Add($"{_stage = stage}");
        await records.Store.PutAsync(new MoveKeys(_service, States).Stage, new[] { (byte)stage });
    }

    private async Task<bool> TryStartAsync(Build build)
    {
        _history.Add($"{build.States}/{build.Reminders}/{build.Transactional} [{string.Join(',', build.BeginEmpty)}]");
        var guard = new MoveGuard(records, _service, build.BeginEmpty);
        foreach (SiloProvider provider in build.Providers)
        {
            ProviderRefusal refusal = await guard.JudgeAsync(provider, default);
            bool mustRefuse = IsIncomplete(provider) || (WouldBeginEmpty(provider) && !build.BeginEmpty.Contains(provider.Name));
            Assert.True(mustRefuse == (refusal != ProviderRefusal.None), $"with seed {seed}, {provider.Name} "
                + $"{(mustRefuse ? "begins empty" : $"is refused as {refusal}")} after {string.Join("; ", _history)}");
            seen.Add($"{refusal}");
            if (mustRefuse) return false;
        }
        if (build.Moving.Any() && _stage is null) await AdvanceAsync(MoveStage.Prepared);
        await guard.RecordAsync(build.Providers, name => seen.Add(name), default);
        foreach (string name in build.Moving) await guard.RecordMoveAsync(name, default);
        foreach (SiloProvider waived in build.Providers.Where(WouldBeginEmpty).ToArray())
        {
            _outside.Remove(waived.Name);
            _isTransactionalInStorage &= waived.Name != Transactional;
        }
        foreach (SiloProvider provider in build.Providers) await UseAsync(provider);
        return true;
    }

    /// <summary>Whether the move has split the data, and the silo has only one side.</summary>
    private bool IsIncomplete(SiloProvider provider) => provider.Use switch
    {
        ProviderUse.Other => _moving.Contains(provider.Name) && _stage > MoveStage.Prepared,
        ProviderUse.Own => IsUnfinished && (provider.Name == States || _moving.Contains(provider.Name)),
        _ => false,
    };

    private bool WouldBeginEmpty(SiloProvider provider) => provider.Use switch
    {
        ProviderUse.Own => _outside.Contains(provider.Name)
            || (provider.Name == Transactional && _isTransactionalInStorage && (_outside.Contains(States) || IsUnfinished)),
        ProviderUse.InOwnStorage => _outside.Contains(provider.Name),
        ProviderUse.Moving => _outside.Contains(provider.Name) && _stage == MoveStage.Finished,
        _ => false,
    };

    /// <summary>Grains write. Once the store has such data, the team is taken to know that it has two providers for it.
    /// </summary>
    private async Task UseAsync(SiloProvider provider)
    {
        if (provider.Use == ProviderUse.Moving) _moving.Add(provider.Name);
        if (_inside.Contains(provider.Name)) return;
        if (provider.Use == ProviderUse.Other) _outside.Add(provider.Name);
        _isTransactionalInStorage |= provider.Use == ProviderUse.InOtherStorage;
        if (provider is not { Use: ProviderUse.Own, Name: not States } || _random.Next(2) == 0) return;
        _inside.Add(provider.Name);
        string[] folder = provider.Name == Reminders ? ["reminders", _service] : ["transactional", _service, States];
        await records.Store.PutAsync($"{ProviderKeys.Prefix(folder)}grain", "written");
    }

    /// <param name="Transactional">Null if the transactional states are in the default grain storage.</param>
    private sealed record Build(ProviderUse States, ProviderUse Reminders, ProviderUse? Transactional, string[] BeginEmpty)
    {
        public SiloProvider[] Providers =>
        [
            new(DeploymentRun.States, States), new(DeploymentRun.Reminders, Reminders),
            .. TransactionalUses.Select(use => new SiloProvider(
                DeploymentRun.Transactional, use, use == ProviderUse.InOtherStorage ? [DeploymentRun.States] : [])),
        ];

        public IEnumerable<string> Moving => Providers.Where(its => its.Use == ProviderUse.Moving).Select(its => its.Name);

        private ProviderUse[] TransactionalUses => Transactional is { } use ? [use] : States switch
        {
            ProviderUse.Other => [ProviderUse.InOtherStorage],
            ProviderUse.Moving => [ProviderUse.InOtherStorage, ProviderUse.InOwnStorage],
            _ => [ProviderUse.InOwnStorage],
        };
    }
}
