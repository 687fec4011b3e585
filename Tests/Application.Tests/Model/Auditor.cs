using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Application.Tests;

/// <summary>Reads what the store holds for one application, and compares it with the model.</summary>
/// <remarks>A <c>reader</c> is a silo's or a client's services. Keys and queries go through its gateway.</remarks>
internal sealed class Auditor(ClosedSilos silos, LedgerClass ledger, string prefix)
{
    /// <summary>Compares what is visible as soon as a call has returned.</summary>
    public async Task CompareRowsAsync(Account[] accounts, IServiceProvider reader)
    {
        Stored[] stored = await Task.WhenAll(accounts.Select(account => ReadAsync(account, reader)));
        foreach ((Account account, Stored found) in accounts.Zip(stored)) Same(account.Stored, found, account.Key);
        Same(accounts.Sum(account => account.Stored.Count),
            await ReadNumberAsync(reader, Names.TotalOf(accounts[0].Key)), "the counter that all accounts share");
        if (!ledger.Rules.HasFlag(Rules.Index)) return;
        SameLedgers(accounts, facts => facts.Tag is not null,
            await ledger.QueryAsync(StatesOf(reader), "tag", prefix), "the index");
        SameLedgers(accounts, facts => facts.Email is not null,
            await ledger.QueryAsync(StatesOf(reader), "email", prefix), "the unique index");
    }

    public async Task CompareListAsync(Account[] accounts, IServiceProvider reader) =>
        SameLedgers(accounts, _ => true, await ledger.ListAsync(StatesOf(reader), prefix), "the listing");

    public async Task CompareTallyAsync(Account account) => Same(
        account.Tally, await silos.Silo.Get<IGrainFactory>().GetGrain<ITally>(account.Key).Read(), "the tally");

    /// <summary>Waits until the account's staged calls, and the reports of the refused ones, have arrived.</summary>
    public async Task CompareCallsAsync(Account account)
    {
        IReceiver receiver = silos.Silo.Get<IGrainFactory>().GetGrain<IReceiver>(Names.ReceiverOf(account.Key));
        (string[] calls, long refusals) = ([], 0);
        await Wait.UntilAsync($"the staged calls of {account.Key} have arrived", async () =>
        {
            calls = await receiver.Read(account.Key);
            refusals = await ReadNumberAsync(silos.Silo, Names.RefusalsOf(account.Key));
            return calls.Length >= account.Calls.Count && refusals >= account.Refusals;
        });
        Same(string.Join(' ', account.Calls), string.Join(' ', calls), $"the staged calls of {account.Key}");
        Same(account.Refusals, refusals, $"the refusals that {account.Key} was told of");
    }

    public async Task CompareHistoryAsync(Account account, IServiceProvider reader) => Same(
        Changes(account.Versions), Changes(await ledger.ReadHistoryAsync(StatesOf(reader), account.Id)),
        $"the history of {account.Key}");

    /// <summary>The events of a state keep their order, so none is still to come once the last one is there.</summary>
    public async Task CompareEventsAsync(Account account)
    {
        IEnumerable<string> delivered = silos.Observed.EventsOf(account.Key);
        await Wait.UntilAsync($"the event {account.Events[^1]} has arrived", () =>
            delivered.Contains(account.Events[^1]));
        Same(string.Join(' ', account.Events), string.Join(' ', delivered.Distinct()), $"the events of {account.Key}");
    }

    /// <remarks>
    /// The account's last change must have removed a small state with a balance that it never had before.
    /// </remarks>
    public async Task CompareFeedAsync(Account account)
    {
        IEnumerable<FeedItem> feed = silos.Observed.FeedOf(account.Key).DistinctBy(item => item.Version);
        Facts last = account.Versions.FindLast(version => version is not null)!;
        await Wait.UntilAsync($"the feed has the end of {account.Key}",
            () => feed.SkipWhile(item => item.State != last).Any(item => item.State is null));
        FeedItem[] items = [.. feed];
        Assert.Equal(items.OrderBy(item => item.Version), items);
        // The event of a large state has a later state, if that was stored before the event's delivery.
        Predicate<Facts?> isExact = state =>
            state is not { TextLength: > 500_000 } || !items.Any(item => item.IsStateNewer);
        Same(Changes(account.Versions.FindAll(isExact)),
            Changes(items.Where(item => !item.IsStateNewer && isExact(item.State)).Select(item => item.State)),
            $"the feed of {account.Key}");
    }

    public static void Same<T>(T expected, T found, string what) => Assert.True(
        EqualityComparer<T>.Default.Equals(expected, found),
        $"The model and the cluster differ in {what}.\n  model:   {expected}\n  cluster: {found}");

    private async Task<Stored> ReadAsync(Account account, IServiceProvider reader)
    {
        var points = new GrainState<Counter>(new());
        await silos.Silo.GetRequiredKeyedService<IGrainStorage>(Names.PointStorage)
            .ReadStateAsync("points", account.Id, points);
        ReminderTableData reminders = await silos.Silo.Get<IReminderTable>().ReadRows(account.Id);
        return new Stored(
            await ledger.ReadAsync(silos.Silo, account.Id),
            points.State!.Value,
            await ReadNumberAsync(reader, Names.CountOf(account.Key)),
            await reader.Kv().GetText(Names.LastOf(account.Key)),
            await ReadNumberAsync(reader, Names.StockOf(account.Key)),
            string.Join(' ', reminders.Reminders.Select(reminder => reminder.ReminderName).Order()),
            ledger.Collects ? await ReadEntriesAsync(account) : "");
    }

    private async Task<string> ReadEntriesAsync(Account account)
    {
        var browser = new CollectionBrowser(silos.Silo.Get<IKeyValueStore>().ForProviders());
        if (await browser.ListOfGrainAsync(service: null, account.StoredType, account.StoredKey, Lines.Name, default)
            .SingleOrDefaultAsync() is not { } lines) return "";
        string[] entries = await browser.ReadAsync(lines, EntrySpan.All(isDescending: false), limit: 0, default)
            .Select(entry => $"{KeyItems.Describe(entry.Key.Span)}={Encoding.UTF8.GetString(entry.Value.Span)}")
            .ToArrayAsync();
        Same(entries.Length, lines.Head.Count, $"the stored count of {account.Key}");
        return string.Join(' ', entries);
    }

    /// <summary>Leaves out the writes that have changed nothing, because an atomic call may skip those.</summary>
    private static string Changes(IEnumerable<Facts?> versions)
    {
        Facts?[] all = [null, .. versions];
        return string.Concat(all.Zip(all.Skip(1)).Where(pair => pair.First != pair.Second)
            .Select(pair => $"\n    {pair.Second?.ToString() ?? "none"}"));
    }

    private static void SameLedgers(
        Account[] accounts, Func<Facts, bool> matches, Dictionary<string, Facts> found, string what)
    {
        IEnumerable<string> expected = accounts.Where(account => account.Stored.Ledger is { } facts && matches(facts))
            .Select(account => $"{account.Key}={account.Stored.Ledger}");
        Same(string.Join(' ', expected.Order()),
            string.Join(' ', found.Select(one => $"{one.Key}={one.Value}").Order()), what);
    }

    private static async Task<long> ReadNumberAsync(IServiceProvider reader, string key) =>
        long.Parse(await reader.Kv().GetText(key) ?? "0");

    /// <summary>A plain client has no <see cref="IGrainStates"/>.</summary>
    private IGrainStates StatesOf(IServiceProvider reader) =>
        reader.GetService<IGrainStates>() ?? silos.Silo.Get<IGrainStates>();
}
