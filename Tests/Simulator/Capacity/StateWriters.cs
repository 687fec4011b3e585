using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Simulator;

/// <summary>One silo's grain storage and stream provider, which are the real ones.</summary>
internal sealed class StateWriters
{
    private const string Service = "shop", Provider = "events";

    private static readonly StateKind s_kind = new(Service, "Default", "cart", "state");
    private static readonly IndexShape s_index = new("Cart", "total", IsUnique: false);
    private static readonly byte[] s_value = new byte[280];

    private readonly KeyPattern _pattern;
    private readonly StateRows _rows;
    private readonly Publisher _publisher;
    private readonly Dictionary<long, Cart> _carts = [];

    public StateWriters(KvClient client, KeyPattern pattern, ProviderRuntime runtime)
    {
        (_pattern, _rows) = (pattern, new StateRows(client, Service, () => Task.FromResult(true), new(client, runtime)));
        ServiceProvider services = new ServiceCollection().AddLateServices().AddLogging()
            .AddSingleton<IKeyValueStore>(client).AddSingleton(runtime)
            .AddSingleton(StreamSilo.Serializer).Configure<ClusterOptions>(options => options.ServiceId = Service)
            .BuildServiceProvider();
        _publisher = ActivatorUtilities.CreateInstance<Publisher>(services, Provider);
    }

    /// <summary>Where a store that has grown to this many groups has split. A tenth of it is the index or the events.</summary>
    public static byte[][] SplitKeys(KeyPattern pattern, int groups)
    {
        int others = pattern is KeyPattern.IndexedStates or KeyPattern.StatesWithEvents ? groups / 10 : 0;
        var layout = new StreamLayout(Service, Provider, new OrleansRaftStreamOptions().Queues);
        byte[] entries = new StoredIndex(1, s_index, []).Entries(Service);
        IEnumerable<byte[]> rest = pattern == KeyPattern.IndexedStates
            ? Enumerable.Range(0, others).Select(i => (byte[])[.. entries, .. TotalOf(i / (double)others)])
            // Only the last group of a queue is written. With three for each, those lie on different nodes, as after balancing.
            : Enumerable.Range(0, Math.Min(others, 3 * layout.Queues))
                .Select(i => QueueKeys.Of(ProviderKeys.Encode(layout.Keys.Queue(i / 3).Events), sequence: 0)[..^(2 - (i % 3))]);
        return [.. Enumerable.Range(1, groups - others - 1).Select(i => s_kind.GuardKey(i * StateKind.Buckets / (groups - others)))
            .Concat(rest).Order(Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b)))];
    }

    public static byte[] KeyOf(long grain) => new StateAddress(s_kind, $"{grain}").RowKey;

    /// <summary>Does what a silo does before it first writes a kind of state.</summary>
    public async Task PrepareAsync()
    {
        await _rows.Layout.RequireMovedAsync(default);
        if (_pattern != KeyPattern.IndexedStates) return;
        await new IndexAdder(_rows).AddAsync(s_index, [s_kind.Prefix], creates: true, default);
        StoredIndex index = _rows.Catalog.Known.Find(s_index)!;
        while (index.Stage == IndexStage.Building && await new IndexKeeper(_rows, index, (_, _) => []).BuildPageAsync(default) is { } next)
            index = next;
    }

    /// <summary>Writes a grain's state. Only one call for each grain may be under way.</summary>
    public async Task WriteAsync(long grain, Random random)
    {
        if (!_carts.Remove(grain, out Cart? cart)) cart = new(new(s_kind, $"{grain}"), new(_ => _publisher));
        var change = new StateChange(s_value, _pattern == KeyPattern.IndexedStates
            ? new(new Dictionary<IndexShape, byte[][]> { [s_index] = [TotalOf(random.NextDouble())] })
            : StateFacts.None);
        if (_pattern == KeyPattern.StatesWithEvents)
        {
            cart.Outbox.Add(Provider, _publisher.Serialize(new StreamName("carts", cart.Address.Key).ToId(), [grain], null));
            change = change with { Events = cart.Outbox.Take(new HeldState(s_kind.Name, cart, Value: null)) };
            change.Events!.Accept(StateWrite.ContentOf([new(cart.Address, cart.Version, change)]));
        }
        // After a failed write the grain starts anew, and the refusal of its next write tells it the version.
        RecordWrite write = await _rows.ChangeAsync(cart.Address, cart.Version, change, default);
        if (write.Applied) change.Events?.NoteCommitted(write.Version.Number);
        _carts[grain] = cart with { Version = write.Version, Outbox = write.Applied ? cart.Outbox : new(_ => _publisher) };
    }

    private static byte[] TotalOf(double share) => Encoding.ASCII.GetBytes($"{(int)(share * 1e6):d6}");

    private sealed record Cart(StateAddress Address, Outbox Outbox, RecordVersion Version = default);
}
