using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Fuzz;

/// <summary>Applies a log entry or a read to a group's state. Two replicas must agree for every input.</summary>
internal sealed class ApplyTarget : FuzzTarget
{
    public static readonly GroupDescriptor Descriptor = new(new GroupId(1), [], [(byte)'g'], 1, 1,
        [new ReplicaPlacement(new ReplicaId(1), new NodeName("node-1"))]);

    public override string Name => "apply";

    public override byte[] Generate(FuzzRandom random) =>
        random.OneIn(3) ? FuzzBatches.Reads(random) : FuzzBatches.Commands(random);

    public override bool GeneratesValid => false; // Bytes that are not a batch of commands are applied as malformed.

    public override Reading Read(byte[] input)
    {
        GroupState state = StateFor(input);
        var answers = new AnswerBatchWriter();
        GroupStateSnapshot? split = state.Apply(Entry(state, input), answers);
        int applied = answers.Count;
        state.Read(input, answers);
        return new Reading(!new CommandBatchReader(input).IsMalformed && applied > 0, (state, answers.ToArray(), split));
    }

    public override void Check(byte[] input, Reading reading)
    {
        (GroupState state, byte[] answers, GroupStateSnapshot? split) =
            ((GroupState, byte[], GroupStateSnapshot?))reading.Content!;
        GroupState follower = StateFor(input);
        GroupStateSnapshot? child = follower.Apply(Entry(follower, input), null);
        if (child?.Digest() != split?.Digest()) throw new FindingException("two replicas split differently");
        byte[] content = Encode(state);
        RequireSame(Encode(follower), content);
        OperationAnswer.ReadAll(answers);
        var decoder = new GroupStateDecoder(FuzzBatches.Limits);
        decoder.Add(content);
        RequireSame(content, Encode(decoder.Complete()));
    }

    // A state and its writers take a few KiB, and many answers may each contain a copy of the same value.
    public override long AllocationBound(int inputLength) => 64_000 + (400L * inputLength);

    /// <summary>
    /// Half of the inputs go to a group that tracks row versions. Malformed inputs never go there: they would stop such
    /// a group, and a leader never proposes them.
    /// </summary>
    private static GroupState StateFor(byte[] input)
    {
        GroupState state = MakeState();
        if (input.Length % 2 == 0 && CommandBatchReader.IsWellFormed(input, FuzzBatches.Limits, out _, out _)) Raise(state);
        return state;
    }

    public static void Raise(GroupState state) => state.Apply(
        new LogEntry(new Term(1), state.LastApplied.Index.Next(), EntryKind.Level, FeatureLevel.Highest.Encode()), null);

    /// <summary>A group with two sessions and a few keys.</summary>
    public static GroupState MakeState()
    {
        var state = new GroupState(Descriptor, FuzzBatches.Limits);
        var writer = new CommandBatchWriter();
        writer.AddUnsessioned(Operation.OpenSession(1000));
        writer.AddUnsessioned(Operation.OpenSession(10));
        writer.Add(FuzzBatches.SessionOf(1), 1, 0, Operation.Put(ColumnFamily.Default, "a"u8, "1"u8));
        writer.Add(FuzzBatches.SessionOf(1), 2, 0, Operation.Put(ColumnFamily.Lock, "b"u8, "2"u8));
        writer.Add(FuzzBatches.SessionOf(1), 3, 0, Operation.CompareAndSet(ColumnFamily.Default, "a"u8, [9], null));
        state.Apply(Entry(state, writer.ToArray()), null);
        return state;
    }

    /// <summary>Makes a state's next entry. If that is a fill, the state gets its rows as a replica would give them.</summary>
    public static LogEntry Entry(GroupState state, byte[] payload)
    {
        var entry = new LogEntry(new Term(1), state.LastApplied.Index.Next(), EntryKind.Command, payload);
        if (RowFill.Of(entry) is { } fill && state.FindRefusal(fill) is null) state.FilledRows = state.Rows.View().Fork();
        return entry;
    }

    public static byte[] Encode(GroupState state)
    {
        var encoder = new GroupStateEncoder(state.Snapshot());
        var content = new MemoryStream();
        byte[] piece = new byte[1000];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece))
            content.Write(piece, 0, filled);
        return content.ToArray();
    }
}

/// <summary>
/// The content of a snapshot, from disk or from a leader, in pieces: rows, sessions and their cached answers.
/// </summary>
internal sealed class SnapshotContentTarget : FuzzTarget
{
    public override string Name => "snapshot-content";

    public override byte[] Generate(FuzzRandom random)
    {
        GroupState state = ApplyTarget.MakeState();
        if (random.OneIn(2)) ApplyTarget.Raise(state);
        for (int left = random.Below(4); left > 0; left--)
            state.Apply(ApplyTarget.Entry(state, random.OneIn(3)
                ? Alone(FuzzBatches.MergeStep(random))
                : FuzzBatches.Commands(random)), null);
        return ApplyTarget.Encode(state);
    }

    public override Reading Read(byte[] input)
    {
        var decoder = new GroupStateDecoder(FuzzBatches.Limits);
        int piece = 1 + (input.Length * 7 % 61);
        try
        {
            for (int at = 0; at < input.Length; at += piece)
                decoder.Add(input.AsSpan(at, Math.Min(piece, input.Length - at)));
            return new Reading(true, decoder.Complete());
        }
        catch (InvalidDataException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is GroupState state) RequireSame(input, ApplyTarget.Encode(state));
    }

    private static byte[] Alone(byte[] operation)
    {
        var writer = new CommandBatchWriter();
        writer.AddUnsessioned(operation);
        return writer.ToArray();
    }

    // In memory, a session of 36 bytes takes a few hundred, and a row of 9 bytes about a hundred.
    public override long AllocationBound(int inputLength) => 32_000 + (40L * inputLength);
}
