using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Restores small backups by fills while the faults go on, between the rows of the other clients. At the end, every row of
/// every backup must be there.
/// </summary>
internal sealed class FillClient(StoreCluster cluster, ListedBackups backups, Action<string> violation)
{
    private const ColumnFamily Family = ColumnFamily.Lock;

    private readonly List<ListedBackup> _restored = [];

    public int Restores => _restored.Count;

    public async Task RunAsync(TimeSpan end, Random random)
    {
        backups.Latency = _ => cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(random.Next(40)));
        await using KvClient client = cluster.CreateClient();
        while (cluster.Time.Now < end)
        {
            ListedBackup backup = backups.Add(Draw(random));
            var filler = new GroupFiller(client, _ => Task.CompletedTask) { PartBytes = 1000 << random.Next(5) };
            while (!await TryFillAsync(client, filler, backup)) await cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(100));
            _restored.Add(backup);
            await cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(random.Next(3000)));
        }
    }

    public async Task CheckEndAsync()
    {
        await using KvClient client = cluster.CreateClient();
        foreach (BackupRow row in _restored.SelectMany(backup => backup.Content))
        {
            if ((await client.GetAsync(row.Key, new ReadOptions(Family)))?.Span.SequenceEqual(row.Value.Span) != true)
                violation($"the restored row {Operation.Text(row.Key.Span)} is missing or wrong");
        }
    }

    private static async Task<bool> TryFillAsync(KvClient client, GroupFiller filler, ListedBackup backup)
    {
        try
        {
            await client.ReloadRoutesAsync(default);
            var plan = new FillPlan(client.Ranges!, filler.PartBytes);
            foreach (BackupRow row in backup.Content) plan.Add(row);
            return await filler.TryRunAsync(plan, backup.Name, baseVersion: 1, _ => { }, default);
        }
        catch (UnavailableException)
        {
            return false;
        }
    }

    private ListedBackup Draw(Random random) => new($"backup-{Restores}",
    [
        .. from first in random.GetItems<char>("#1AZaz", 2).Distinct().Order()
           from number in Enumerable.Range(10, random.Next(1, 14))
           select new BackupRow(Family, Operation.Bytes($"{first}~fill/{Restores}/{number}"),
               Operation.Bytes($"{random.Next()}".PadRight(random.Next(200))), 1, random.Next(4) == 0 ? 100_000_000 : 0),
    ]);
}
