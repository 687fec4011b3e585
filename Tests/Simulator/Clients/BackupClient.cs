using System.Globalization;
using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Takes backups and compares replicas while the faults go on. In every backup, the accounts of transfers and
/// those of batches must sum to zero. Every chain of changes must equal a full backup.</summary>
/// <param name="check">Gets the rows of every backup.</param>
internal sealed class BackupClient(StoreCluster cluster, Action<string> violation, Action<BackupRow[]> check)
{
    private static readonly string[] AccountKinds = ["txn/account-", "txn/batch-"];

    private readonly ImageChain _chain = new();

    public int Backups { get; private set; }

    /// <summary>How many backups held only changes.</summary>
    public int Extensions => _chain.Extensions;

    public int Comparisons { get; private set; }

    public async Task RunAsync(TimeSpan end, Random random)
    {
        await using KvClient client = cluster.CreateClient();
        while (cluster.Time.Now < end)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(400)), cluster.Time);
            try
            {
                await (random.Next(6) == 0 ? CompareAsync(client) : BackUpAsync(client, random));
            }
            catch (KeyValueException failure) when (failure is UnavailableException or UpgradeNeededException)
            {
                // Faults may make a backup fail. The run's counts show that some backups still succeed.
            }
        }
    }

    /// <summary>Describes the accounts that show a part of a transaction; null if there are none.</summary>
    public static string? FindTornAccounts(BackupRow[] all)
    {
        List<(string Key, string Value)> rows =
            [.. all.Select(row => (Encoding.Latin1.GetString(row.Key.Span), Encoding.Latin1.GetString(row.Value.Span)))];
        return AccountKinds.Select(kind => rows.FindAll(row => row.Key.Contains(kind, StringComparison.Ordinal)))
            .Where(accounts => accounts.Sum(account => int.Parse(account.Value, CultureInfo.InvariantCulture)) != 0)
            .Select(accounts => $"the accounts do not sum to zero: {string.Join(' ', accounts)}").FirstOrDefault();
    }

    private async Task BackUpAsync(KvClient client, Random random)
    {
        await using ClusterImage image = await ClusterImage.TakeAsync(client);
        // Leaves time for leaders to change and for groups to split.
        await Task.Delay(TimeSpan.FromMilliseconds(random.Next(200)), cluster.Time);
        (BackupRow[] all, string? difference) = await _chain.AddAsync(image);
        if (difference is not null) violation(difference);
        if (FindTornAccounts(all) is { } torn) violation($"in a backup, {torn}");
        check(all);
        Backups++;
    }

    private async Task CompareAsync(KvClient client)
    {
        foreach (GroupComparison result in (await ReplicaCheck.RunAsync(client)).Values.OfType<GroupComparison>())
        {
            if (!result.AllAgree) violation($"the digests of {result.Descriptor} differ at {result.Index}");
            Comparisons++;
        }
    }
}
