using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// A target's marks, as one activation knows them. A mark is the number of the last call that the target has settled
/// for one incarnation of a sender.
/// </summary>
/// <remarks>
/// Invariant: a stored mark only rises, and never expires, because a duplicate may come at any time. A known mark may
/// be lower than the stored one, so each commit requires the marks that it raises.
/// </remarks>
internal sealed class CallMarks(RecordStore records, StateAddress place)
{
    private const int MaxKnown = 4096;

    private readonly Dictionary<Guid, long> _known = [];

    /// <summary>0 if the target has settled no call of the incarnation. The mark must be loaded.</summary>
    public long this[Guid incarnation] => _known[incarnation];

    public static byte[] Encode(long number) => RowFormat.Write(writer => writer.WriteNumber(number));

    public static long Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, RowFormat.ReadNumber);

    public async ValueTask LoadAsync(StagedCall[] calls)
    {
        if (_known.Count > MaxKnown) _known.Clear();
        Guid[] unknown = [.. calls.Select(call => call.Incarnation).Where(one => !_known.ContainsKey(one)).Distinct()];
        if (unknown is []) return;
        long[] marks = await Together.AllAsync(unknown.Select(ReadAsync));
        for (int i = 0; i < unknown.Length; i++) _known[unknown[i]] = marks[i];
    }

    /// <param name="raised">The new mark of each incarnation.</param>
    public WritePlan Plan(Dictionary<Guid, long> raised)
    {
        var plan = new WritePlan();
        if (records.Runtime.Faults.Has(FaultPoint.DeliveryLeavesNoMark)) return plan;
        foreach ((Guid incarnation, long number) in raised)
        {
            byte[] key = CallKeys.MarkOf(place, incarnation);
            if (_known[incarnation] == 0) plan.RequireVersion(key, 0, Reason.Call, CallKeys.CounterFamily);
            else plan.RequireValue(key, Encode(_known[incarnation]), Reason.Call, CallKeys.CounterFamily);
            plan.Put(key, Encode(number), Reason.Call, family: CallKeys.CounterFamily);
        }
        return plan;
    }

    public void NoteCommitted(Dictionary<Guid, long> raised)
    {
        foreach ((Guid incarnation, long number) in raised) _known[incarnation] = number;
    }

    private async Task<long> ReadAsync(Guid incarnation)
    {
        byte[] key = CallKeys.MarkOf(place, incarnation);
        return await records.Store.GetAsync(key, new ReadOptions(CallKeys.CounterFamily)) is { } row
            ? Decode(key, row)
            : 0;
    }
}
