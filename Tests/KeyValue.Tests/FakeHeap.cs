using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

internal sealed class FakeHeap : IHeap
{
    public long LimitBytes { get; set; }

    public long MachineBytes => LimitBytes * 4 / 3;

    public (long Number, long LiveBytes) LastFullCollection { get; set; }

    public long? LiveBytesAtNextCollection { get; set; }

    public void Collect() => LastFullCollection =
        (LastFullCollection.Number + 1, LiveBytesAtNextCollection ?? LastFullCollection.LiveBytes);
}
