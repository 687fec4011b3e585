using System.Collections.Concurrent;
using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Asks the cluster for the names that Tab offers.</summary>
internal sealed class ClusterNames(ShellContext context)
{
    /// <summary>The most rows that one Tab reads of reminders, or of states with keys of the old layout.</summary>
    private const int MostRows = 1000;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    /// <summary>Blocks for a few seconds at most, and returns the names that were found by then.</summary>
    public IReadOnlyCollection<byte[]> Find(NameKind kind) => FindAsync(kind).GetAwaiter().GetResult();

    private async Task<IReadOnlyCollection<byte[]>> FindAsync(NameKind kind)
    {
        var names = new ConcurrentQueue<byte[]>();
        using var limit = new CancellationTokenSource(s_timeout, context.Options.TimeProvider);
        // A failure must not end the line that is being typed. The command reports it when it runs.
        await CollectAsync(kind, names.Enqueue, limit.Token).WaitAsync(limit.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return [.. names];
    }

    private async Task CollectAsync(NameKind kind, Action<byte[]> add, CancellationToken token)
    {
        if (kind == NameKind.StateType)
        {
            await foreach (StateKind state in new StateBrowser(context.Store).KindsAsync(new StateFilter(), token))
                add(StateWords.IdBytes(state.Type));
            await foreach (KeyValueEntry row in ScanAsync(StateKind.OldRoot, keysOnly: true, token))
                if (StateAddress.Parse(row.Key.Span) is { } address) add(StateWords.IdBytes(address.Kind.Type));
        }
        else if (kind == NameKind.ReminderType)
        {
            await foreach (KeyValueEntry row in ScanAsync(ProviderKeys.Prefix("reminders"), keysOnly: false, token))
                add([.. ReminderRow.Decode(row.Key, row.Value).GrainType]);
        }
        else if (kind is NameKind.HistoryClass or NameKind.FeedClass)
        {
            await foreach ((_, IndexCatalog catalog) in IndexCatalogRow.ReadAllAsync(context.Store, token))
                foreach (Recorder recorder in catalog.Recorders.Where(one => one.Feed is null == (kind == NameKind.HistoryClass)))
                    add(Encoding.UTF8.GetBytes(recorder.Class));
        }
        else
        {
            // Unlike the controller's lists, the status also comes from a cluster without a majority.
            ClusterStatus status = await context.Administration.GetStatusAsync(token);
            IEnumerable<string> names = kind == NameKind.Group
                ? status.Groups.Select(group => group.Group.ToString())
                : status.Nodes.Select(node => (kind == NameKind.Silo ? node.Silo : null) ?? node.Node.Value);
            foreach (string name in names) add(Encoding.UTF8.GetBytes(name));
        }
    }

    private IAsyncEnumerable<KeyValueEntry> ScanAsync(string prefix, bool keysOnly, CancellationToken token) =>
        context.Store.ScanAsync(
            KeyRange.Prefix(prefix), new ScanOptions(Limit: MostRows) { KeysOnly = keysOnly }, token);
}
