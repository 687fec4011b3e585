using System.Net;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks which rows a membership table removes. The rule is the same for every kind of table.</summary>
internal static class DefunctRowsContract
{
    private static readonly DateTime s_limit = new(2024, 5, 6, 7, 8, 9, DateTimeKind.Utc);

    /// <param name="table">An empty table.</param>
    public static async Task CheckAsync(IMembershipTable table)
    {
        var kept = new List<string>();
        foreach (SiloStatus status in new[]
        {
            SiloStatus.Created, SiloStatus.Joining, SiloStatus.Active, SiloStatus.ShuttingDown, SiloStatus.Stopping,
            SiloStatus.Dead,
        })
        {
            await AddAsync($"old {status}", status);
            if (status == SiloStatus.Active) kept.Add($"old {status}");
        }
        // A row is kept if any of its timestamps is recent enough.
        await AddAsync("started", SiloStatus.Dead, started: s_limit);
        await AddAsync("beat", SiloStatus.Joining, heartbeat: s_limit.AddSeconds(1));
        await AddAsync("suspected", SiloStatus.Dead, votes: [s_limit.AddDays(1), s_limit.AddDays(-3)]);
        await AddAsync("suspected long ago", SiloStatus.Dead, votes: [s_limit.AddDays(-2), s_limit.AddSeconds(-1)]);
        await table.CleanupDefunctSiloEntriesAsync(s_limit);
        Assert.Equal([.. kept, "started", "beat", "suspected"],
            (await table.ReadAllAsync()).Members.Select(m => m.Item1).OrderBy(m => m.SiloAddress).Select(m => m.SiloName));

        async Task AddAsync(string name, SiloStatus status, DateTime? started = null, DateTime? heartbeat = null,
            DateTime[]? votes = null)
        {
            MembershipTableData before = await table.ReadAllAsync();
            var entry = new MembershipEntry
            {
                SiloAddress = SiloAddress.New(IPAddress.IPv6Loopback, 11111, before.Version.Version + 1),
                Status = status,
                SiloName = name,
                HostName = "here",
                StartTime = started ?? s_limit.AddDays(-9),
                IAmAliveTime = heartbeat ?? s_limit.AddSeconds(-1),
            };
            Assert.True(await table.InsertRowAsync(entry, before.Version.Next()));
            if (votes is null) return;
            foreach (DateTime vote in votes) entry.AddSuspector(entry.SiloAddress, vote);
            before = await table.ReadAllAsync();
            Assert.True(await table.UpdateRowAsync(entry, before.TryGet(entry.SiloAddress)!.Item2, before.Version.Next()));
        }
    }
}
