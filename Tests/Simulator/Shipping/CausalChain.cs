using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>
/// A caller whose every write follows the answer to its last one, mostly in another group. It is the model of a cut: a cut
/// must hold exactly the first steps of the chain.
/// </summary>
internal sealed class CausalChain(StoreCluster cluster, Workload workload, Random random)
{
    private const string Infix = "~~chain/";

    private readonly List<(string Key, bool Deletes)> _steps = [];

    // A put that was repeated may still arrive, so its key is never deleted.
    private readonly List<string> _deletable = [];

    public int Acknowledged { get; private set; }

    /// <summary>Writes in bursts, so that groups become quiet in between.</summary>
    public async Task RunAsync(Func<bool> ends)
    {
        await using KvClient client = cluster.CreateClient();
        int longestPause = 100 << random.Next(5);
        while (!ends())
        {
            bool deletes = _deletable is not [] && random.Next(3) == 0;
            string key = deletes
                ? _deletable[random.Next(_deletable.Count)]
                : $"{Operation.Text(workload.Prefixes[random.Next(workload.Prefixes.Count)])}{Infix}{_steps.Count}";
            _deletable.Remove(key);
            _steps.Add((key, deletes));
            int attempts = 1;
            for (; !await TryWriteAsync(client, Operation.Bytes(key), deletes); attempts++)
            {
                if (ends()) return;
                await cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(100));
            }
            if (attempts == 1 && !deletes) _deletable.Add(key);
            Acknowledged++;
            if (random.Next(3) == 0) await cluster.Time.AfterAsync(TimeSpan.FromMilliseconds(random.Next(longestPause)));
        }
    }

    /// <summary>The largest number of steps after which the chain has the given rows; null if it never has them.</summary>
    public int? FindSteps(IEnumerable<BackupRow> rows)
    {
        HashSet<string> differing = [.. rows.Select(row => Operation.Text(row.Key.Span)).Where(key => key.Contains(Infix, StringComparison.Ordinal))];
        int? found = differing.Count == 0 ? 0 : null;
        foreach ((int number, (string key, _)) in _steps.Index())
        {
            if (!differing.Remove(key)) differing.Add(key);
            if (differing.Count == 0) found = number + 1;
        }
        return found;
    }

    private static async Task<bool> TryWriteAsync(KvClient client, byte[] key, bool deletes)
    {
        try
        {
            await (deletes ? client.DeleteAsync(key, ColumnFamily.Lock) : client.PutAsync(key, key.AsMemory(), ColumnFamily.Lock));
            return true;
        }
        catch (KeyValueException failure) when (failure is UnavailableException or OutcomeUnknownException)
        {
            return false;
        }
    }
}
