using System.Collections.Concurrent;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Application.Tests;

/// <summary>
/// Runs one application in rounds. In each round its accounts play a step side by side while bystanders write, and
/// then everything that is stored is compared with the model.
/// </summary>
internal sealed class ApplicationRun
{
    private const int Rounds = 7, Players = 2, Bystanders = 2;

    /// <summary>No script reaches this balance.</summary>
    private const int LastBalance = 1_000_000_000;

    private static int s_runs;

    private readonly string _prefix = $"run{Interlocked.Increment(ref s_runs)}.";
    private readonly ClosedSilos _silos;
    private readonly SharedStore _store;
    private readonly Switches _switches;
    private readonly LedgerClass _ledger;
    private readonly Auditor _auditor;
    private readonly AccountPlayer[] _players;

    /// <summary>Holds the value of the unique index that the players must not get.</summary>
    private readonly AccountPlayer _holder;

    public ApplicationRun(ClosedSilos silos, SharedStore store, Application application)
    {
        (_silos, _store) = (silos, store);
        _switches = new Switches(application, stream: 0);
        Rules rules = DrawRules();
        _ledger = LedgerClass.All.Single(ledger => ledger.Rules == rules);
        if (_switches.IsOn(Feature.Collections)) _ledger = _ledger.WithCollection();
        _auditor = new Auditor(silos, _ledger, _prefix);
        _players = [.. Enumerable.Range(1, Players).Select(number => NewPlayer($"{number}", number))];
        _holder = NewPlayer("holder", Players + 1);

        AccountPlayer NewPlayer(string name, int number)
        {
            string key = _prefix + name;
            var account = new Account(key, _ledger.GetGrain(silos.Silo.Get<IGrainFactory>(), key).GetGrainId());
            return new AccountPlayer(silos, _ledger, account, new(application, number), _prefix, Log.Enqueue);
        }
    }

    public ConcurrentQueue<string> Log { get; } = [];

    /// <summary>The features that the application has really used.</summary>
    public Feature[] Used => [.. _players.SelectMany(player => player.Switches.Used).Union(_switches.Used)];

    private AccountPlayer[] Everybody => [.. _players, _holder];

    private Account[] Accounts => Array.ConvertAll(Everybody, player => player.Account);

    public async Task RunAsync()
    {
        _switches.Draw(Feature.SeveralGroups, chance: 1);
        await _store.ShareAsync(SetUpAsync);
        (int fullRound, int restartRound) = (_switches.Random.Next(Rounds), _switches.Random.Next(Rounds));
        for (int round = 0; round < Rounds; round++)
        {
            await _store.ShareAsync(PlayRoundAsync);
            if (_switches.Draw(Feature.Checkpoints, chance: 0.3)) await _store.ShareAsync(TakeCheckpointsAsync);
            if (round == fullRound && _switches.Draw(Feature.FullDisks, chance: 1)) await PlayOnFullDisksAsync();
            if (round == restartRound && _switches.Draw(Feature.Restarts, chance: 1)) await PlayDuringRestartAsync();
        }
        await _store.ShareAsync(EndAsync);
    }

    private Rules DrawRules()
    {
        Rules rules = Rules.None;
        if (_switches.IsOn(Feature.Index) || _switches.IsOn(Feature.UniqueIndex)) rules |= Rules.Index;
        if (_switches.Draw(Feature.Expiry, chance: 1)) rules |= Rules.Expiry;
        if (_switches.Draw(Feature.History, chance: 1)) rules |= Rules.History;
        if (_switches.Draw(Feature.Feed, chance: 1)) rules |= Rules.Feed;
        return rules;
    }

    private async Task SetUpAsync()
    {
        foreach (Account account in Accounts)
            await _silos.Silo.Kv().Put(Names.StockOf(account.Key), $"{Stored.InitialStock}");
        await _holder.RunAsync(script => script with { Email = script.Id });
    }

    private async Task PlayRoundAsync()
    {
        // A late report would find an activation out of date, and end it together with the timer of a script.
        await CompareCallsAsync();
        Task playing = Task.WhenAll(_players.Select(player => player.PlayAsync()));
        await Task.WhenAll(
            [playing, .. Enumerable.Range(0, Bystanders).Select(number => StandByAsync(number, playing))]);
        await _auditor.CompareRowsAsync(Accounts, DrawReader());
    }

    private Task CompareCallsAsync() => _switches.IsOn(Feature.StagedCalls) || _switches.IsOn(Feature.RefusedCalls)
        ? Task.WhenAll(_players.Select(player => _auditor.CompareCallsAsync(player.Account)))
        : Task.CompletedTask;

    private async Task StandByAsync(int number, Task playing)
    {
        IBystander bystander = _silos.Silo.Get<IGrainFactory>().GetGrain<IBystander>($"{_prefix}{number}");
        for (int writes = 0; writes < 3 && !playing.IsCompleted; writes++) await bystander.Write();
    }

    private async Task TakeCheckpointsAsync()
    {
        Log.Enqueue("all replicas take checkpoints");
        await _store.TakeCheckpointsAsync();
        await _auditor.CompareRowsAsync(Accounts, DrawReader());
    }

    private async Task PlayOnFullDisksAsync()
    {
        Log.Enqueue("the disks are full");
        Func<Task>[] repeats = [];
        await _store.WithFullDisksAsync(async () =>
            repeats = await Task.WhenAll(_players.Select(player => player.PlayOnFullDisksAsync())));
        Log.Enqueue("the disks have room");
        await _store.ShareAsync(async () =>
        {
            await _auditor.CompareRowsAsync(Accounts, DrawReader());
            await Task.WhenAll(repeats.Select(repeat => repeat()));
        });
    }

    private async Task PlayDuringRestartAsync()
    {
        int silo = _switches.Random.Next(1, 3);
        Log.Enqueue($"silo-{silo} restarts");
        await _store.DuringRestartAsync(
            silo, restart => Task.WhenAll(_players.Select(player => player.PlayDuringAsync(restart))));
        Log.Enqueue($"silo-{silo} has restarted");
    }

    /// <summary>Removes the application's ledgers and keys, and compares what arrives late.</summary>
    private async Task EndAsync()
    {
        await CompareCallsAsync();
        await _auditor.CompareListAsync(Accounts, DrawReader());
        await Task.WhenAll(Everybody.Select(RemoveLedgerAsync));
        await _auditor.CompareRowsAsync(Accounts, DrawReader());
        foreach (Account account in Accounts)
        {
            await _auditor.CompareTallyAsync(account);
            if (_switches.IsOn(Feature.Events)) await _auditor.CompareEventsAsync(account);
            if (_switches.IsOn(Feature.Feed)) await _auditor.CompareFeedAsync(account);
            if (_switches.IsOn(Feature.History)) await _auditor.CompareHistoryAsync(account, DrawReader());
            await EraseAsync(account);
        }
        await _auditor.CompareRowsAsync(Accounts, DrawReader());
        await _silos.Silo.Get<IKeyValueStore>().DeleteRangeAsync(KeyRange.Prefix(_prefix));
    }

    private async Task EraseAsync(Account account)
    {
        IGrainStates states = _silos.Silo.Get<IGrainStates>();
        if (_switches.Draw(Feature.Erasures, chance: 1))
        {
            await states.EraseAsync(account.Id);
            account.Become(account.Stored with { Points = 0, Entries = "" });
        }
        else if (_switches.IsOn(Feature.History))
        {
            await states.EraseHistoryAsync(account.Id);
        }
    }

    private async Task RemoveLedgerAsync(AccountPlayer player)
    {
        bool expires = _switches.IsOn(Feature.Expiry);
        await player.RunAsync(script => script with
        {
            Balance = LastBalance,
            TextLength = 0,
            StagesEvent = _switches.IsOn(Feature.Events),
            Life = expires ? TimeSpan.FromMilliseconds(100) : null,
        });
        if (!expires)
        {
            await player.RunAsync(script => script with { Clears = true });
            return;
        }
        Account account = player.Account;
        await Wait.UntilAsync(
            $"{account.Key} has expired", async () => await _ledger.ReadAsync(_silos.Silo, account.Id) is null);
        account.Become(account.Stored with { Ledger = null });
    }

    private IServiceProvider DrawReader()
    {
        Feature reader = _switches.DrawOne([.. Features.Callers, Feature.ReadToken]);
        Log.Enqueue($"{reader} reads");
        return _silos.ServicesOf(reader);
    }
}
