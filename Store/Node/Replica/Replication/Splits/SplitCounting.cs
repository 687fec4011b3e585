using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Counts the rows that a split will give away, before the split is proposed and while writes continue. The followers
/// need the count too, because the new group has no majority until they have applied the split.
/// </summary>
/// <remarks>
/// At a first note, all replicas begin to track the changes from the split key on. The leader alone reads the rows. A
/// second note tells the totals as they were at the first. A replica that has missed a note counts at the split.
/// </remarks>
internal static class SplitCounting
{
    public static bool IsUseful(GroupState state) =>
        state.Rows is DiskRows { Count: > 0 } && state.Level.Number >= FeatureLevel.CountedSplits;

    /// <summary>Ends early if a step fails, and never throws.</summary>
    public static async Task RunAsync(Replica leader, byte[] key)
    {
        ulong id = leader.Host.NextRandom() | 1;
        if (!await ProposeAsync(leader, new ReplicaNote(NoteKind.BeginCount, id) { Content = key })) return;

        Task<RowTotals[]>? reading = null;
        await leader.AskAsync<bool>(replica =>
        {
            if (replica.State.Rows is DiskRows rows) reading = rows.Counts.Find(id)?.ReadAsync(rows);
            return true;
        });
        if (reading is null) return;
        // If the rows cannot be read, the split meets that failure again, and stops the replica.
        await ((Task)reading).ConfigureAwait(
            ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        if (reading.IsCompletedSuccessfully)
            await ProposeAsync(leader, new ReplicaNote(NoteKind.Counted, id) { Content = Encode(await reading) });
    }

    /// <summary>Called on every replica when it has applied a note.</summary>
    public static void OnNote(GroupState state, ReplicaNote note)
    {
        if (state.Rows is not DiskRows rows) return;
        if (note.Kind == NoteKind.BeginCount)
            rows.Counts.Add(family: null, new KeyRange(note.Content, default), note.Image);
        else if (note.Kind == NoteKind.Counted && Decode(note.Content.Span) is { } totals)
            rows.Counts.Find(note.Image)?.Tell(totals);
    }

    /// <summary>Proposes a note in the replica's next turn, and returns whether it was applied.</summary>
    private static async Task<bool> ProposeAsync(Replica leader, ReplicaNote note)
    {
        Task<GroupReply>? proposed = null;
        await leader.AskAsync<bool>(replica =>
        {
            if (replica.CanPropose) proposed = replica.ProposeOwn(note.Encode());
            return true;
        });
        return proposed is not null && (await proposed).Status == GroupReplyStatus.Answered;
    }

    internal static byte[] Encode(RowTotals[] families)
    {
        var buffer = new ByteBuffer();
        foreach (RowTotals totals in families)
        {
            buffer.Varint((ulong)totals.Count);
            buffer.Varint((ulong)totals.Bytes);
            buffer.Varint((ulong)totals.Deadlines);
        }
        return buffer.ToArray();
    }

    internal static RowTotals[]? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new FieldReader(bytes);
        var families = new RowTotals[IRows.Families];
        for (int i = 0; i < families.Length; i++)
            families[i] = new RowTotals(reader.ReadLong(), reader.ReadLong(), reader.ReadLong());
        return reader.IsComplete ? families : null;
    }
}
