using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Grain states under every kind of key, reminders, transactional states and the cache.</summary>
internal sealed class FirstProviders() : ApplicationPart("0.2.0")
{
    public override void Configure(ISiloBuilder silo) => silo
        .AddOrleansRaftGrainStorage("keeping", storage => storage.DeleteStateOnClear = false)
        .AddOrleansRaftDistributedCache().AddOrleansRaftTransactionalStateStorageAsDefault().UseTransactions();

    public override async Task WriteAsync(IServiceProvider silo, string round)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        foreach (INote note in Notes(grains, round).Concat(Notes(grains, "both"))) await note.Write(round);
        foreach (INote note in Cleared(grains, round))
        {
            await note.Write(round);
            await note.Write(null);
        }
        // A state above the size of a row is stored in chunks.
        if (round != "late") await Large(grains).Write(round + new string('x', 1_200_000));
        await silo.GetRequiredService<IReminderTable>().UpsertRow(new ReminderEntry
        {
            GrainId = Notes(grains, round)[0].GetGrainId(),
            ReminderName = $"{round}/yearly",
            StartAt = new DateTime(2100, 1, 1, 0, 0, 0, DateTimeKind.Utc),
            Period = TimeSpan.FromDays(365),
        });
        await grains.GetGrain<IAccount>("payer").Pay(grains.GetGrain<IAccount>("payee"), round.Length);
        await silo.GetRequiredService<IDistributedCache>().SetStringAsync(round, $"cached {round}");
    }

    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines)
    {
        var grains = silo.GetRequiredService<IGrainFactory>();
        foreach (INote note in Rounds.Append("both").SelectMany(round => Notes(grains, round)).Append(Large(grains)))
        {
            (_, Note state) = await note.Read();
            lines.Add($"state {note.GetGrainId()} = {Show(Bytes(state.Text))}, {state.Writes} writes");
        }
        foreach (INote note in Rounds.SelectMany(round => Cleared(grains, round)))
            lines.Add($"cleared {note.GetGrainId()} exists = {(await note.Read()).Exists}");
        lines.AddRange((await silo.GetRequiredService<IReminderTable>().ReadRows(0, 0)).Reminders
            .Select(row => $"reminder {row.GrainId} {row.ReminderName} = {row.StartAt.Ticks}, {row.Period}")
            .Order(StringComparer.Ordinal));
        foreach (string account in (string[])["payer", "payee"])
            lines.Add($"balance {account} = {await grains.GetGrain<IAccount>(account).Add(0)}");
        foreach (string round in Rounds)
            lines.Add($"cache {round} = {await silo.GetRequiredService<IDistributedCache>().GetStringAsync(round)}");
    }

    private static INote[] Notes(IGrainFactory grains, string round) =>
    [
        grains.GetGrain<IStringNote>(round),
        grains.GetGrain<IStringNote>($"{round}/100% é+"),
        // A key shortens an id of more than 128 characters.
        grains.GetGrain<IStringNote>(new string('k', 150) + round),
        grains.GetGrain<IGuidNote>(new Guid("01234567-89ab-cdef-0123-456789abcdef"), round),
        grains.GetGrain<IIntegerNote>(-round[0]),
        grains.GetGrain<IGenericNote<List<int>>>(round),
    ];

    private static INote[] Cleared(IGrainFactory grains, string round) =>
        [grains.GetGrain<IStringNote>($"cleared-{round}"), grains.GetGrain<IIntegerNote>(round[0])];

    private static IStringNote Large(IGrainFactory grains) => grains.GetGrain<IStringNote>("large");
}
