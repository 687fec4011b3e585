using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Fuzz;

/// <summary>Operations and batches, as clients send them.</summary>
internal static class FuzzBatches
{
    /// <summary>The limits are small, so that inputs reach them.</summary>
    public static readonly StoreLimits Limits = new()
    {
        MaxKeyBytes = 16,
        MaxValueBytes = 64,
        MaxBatchBytes = 512,
        SessionWindow = 8,
        SessionAnswerBytes = 192,
        MaxSessions = 16,
        ScanPageBytes = 128,
        SessionTimeoutMilliseconds = 1000,
    };

    /// <summary>
    /// Throws if a batch passed validation but the reader found it malformed, or if validation refused it without a
    /// reason.
    /// </summary>
    public static void RequireOneVerdict(bool isSound, bool isMalformed, string? problem)
    {
        if (isSound && isMalformed || !isSound && string.IsNullOrEmpty(problem))
            throw new FindingException($"well formed: {isSound}, malformed: {isMalformed}, problem: {problem}");
    }

    public static ColumnFamily Family(FuzzRandom random) => (ColumnFamily)random.Below(3);

    public static byte[] Key(FuzzRandom random) =>
        random.OneIn(10) ? random.Bytes(20) : [(byte)('a' + random.Below(8)), .. random.Bytes(3)];

    public static byte[] Bound(FuzzRandom random) => random.OneIn(3) ? [] : Key(random);

    public static byte[] Value(FuzzRandom random) => random.Bytes(random.OneIn(10) ? 70 : 12);

    public static byte[] Any(FuzzRandom random) => random.Below(21) switch
    {
        0 or 1 => Operation.Put(Family(random), Key(random), Value(random)),
        2 => Operation.Append(Family(random), Key(random), Value(random)),
        3 => Operation.Delete(Family(random), Key(random)),
        4 or 5 => Operation.CompareAndSet(Family(random), Key(random), random.OneIn(3) ? null : Value(random),
            random.OneIn(3) ? null : Value(random)),
        6 => Operation.Batch([.. Enumerable.Range(0, 1 + random.Below(4)).Select(_ => new WriteOperation(Key(random),
            random.OneIn(3) ? default(ReadOnlyMemory<byte>?) : Value(random), Family(random)))]),
        7 => Operation.OpenSession((long)(random.Number() >> 1)),
        8 => Operation.Split(ApplyTarget.Descriptor with { RangeVersion = 1 + (ulong)random.Below(3) / 2 }, Key(random),
            new GroupId((uint)random.Below(4)), [new ReplicaId((ulong)random.Below(4))]),
        9 or 10 => MergeStep(random),
        18 when random.OneIn(2) => Operation.Enqueue(Family(random), QueueKeys.Last(Key(random)), Value(random)),
        19 or 20 => Operation.DeleteRange(Family(random), new KeyRange(Bound(random), Bound(random)), random.Below(3)),
        11 or 12 or >= 15 => FuzzSteps.Any(random),
        13 => Operation.Expire((long)(random.Number() >> 1), 1 + random.Below(5)),
        _ => Operation.AdvanceTime((long)(random.Number() >> 1)),
    };

    /// <summary>A merge step, usually for the neighbour of <see cref="ApplyTarget"/>'s group.</summary>
    public static byte[] MergeStep(FuzzRandom random)
    {
        var merge = new MergeId((ulong)random.Below(4));
        switch (random.Below(6))
        {
            case 0: return Operation.Freeze(merge, new GroupId((uint)random.Below(4)), (ulong)random.Below(3));
            case 1: return Operation.TakeOver(merge);
            case 2: return Operation.Abandon(merge);
            case 3: return Operation.Thaw(merge);
            default:
                byte[] content = Neighbour(random);
                int at = random.OneIn(2) ? 0 : random.Below(content.Length);
                int count = random.OneIn(2) ? content.Length - at : random.Below(content.Length - at + 1);
                return Operation.Absorb(new MergeChunk(merge, NeighbourRange, at, content.Length,
                    random.OneIn(4) ? 1 : Crc32C.Compute(content), content.AsMemory(at, count)));
        }
    }

    private static readonly GroupDescriptor NeighbourRange = new(new GroupId(2), [(byte)'g'], [], 2, 0, []);

    /// <summary>Generates the data that a neighbouring group hands over in a merge, sometimes damaged.</summary>
    private static byte[] Neighbour(FuzzRandom random)
    {
        var state = new GroupState(NeighbourRange, Limits);
        var writer = new CommandBatchWriter();
        writer.AddUnsessioned(Operation.OpenSession(1000));
        SessionId session = SessionId.Of(NeighbourRange.Group, 1);
        writer.Add(session, 1, 0, Operation.Put(ColumnFamily.Default, "h"u8, Value(random)));
        writer.Add(session, 2, 0, Operation.Put(ColumnFamily.Default, "a"u8, "1"u8));
        state.Apply(ApplyTarget.Entry(state, writer.ToArray()), null);
        byte[] content = MergeContent.Of(default, state.Snapshot()).Bytes.ToArray();
        if (random.OneIn(3)) content[random.Below(content.Length)] ^= (byte)(1 << random.Below(8));
        return content;
    }

    /// <summary>A session that <see cref="ApplyTarget"/>'s group opened.</summary>
    public static SessionId SessionOf(int number) => SessionId.Of(ApplyTarget.Descriptor.Group, (uint)number);

    /// <summary>A batch of commands for <see cref="ApplyTarget"/>'s group, which has sessions 1 and 2.</summary>
    public static byte[] Commands(FuzzRandom random)
    {
        var writer = new CommandBatchWriter();
        if (random.OneIn(8))
        {
            writer.AddUnsessioned(Any(random));
            return writer.ToArray();
        }
        for (int left = random.Below(6); left > 0; left--)
        {
            byte[] operation = Any(random);
            if (Operation.IsUnsessioned((OperationKind)operation[0])) writer.AddUnsessioned(operation);
            else writer.Add(random.OneIn(5) ? new SessionId(random.Number() | 1) : SessionOf(1 + random.Below(2)),
                random.OneIn(4) ? random.Number() : 1 + (ulong)random.Below(10),
                random.OneIn(4) ? random.Number() : (ulong)random.Below(6), operation);
        }
        return writer.ToArray();
    }

    public static byte[] Reads(FuzzRandom random)
    {
        var writer = new ReadBatchWriter();
        for (int left = random.Below(6); left > 0; left--)
        {
            if (random.OneIn(3)) writer.AddGet(Family(random), [.. Key(random), (byte)'k']);
            else if (random.OneIn(3)) writer.AddRow(Family(random), [.. Key(random), (byte)'k']);
            else writer.AddRange(Family(random), Bound(random), Bound(random), (int)(random.Number() & int.MaxValue),
                (byte)random.Below(ReadBatchWriter.CountOnly + 1), (int)(random.Number() & int.MaxValue));
        }
        return writer.ToArray();
    }

    public static byte[] Answers(FuzzRandom random)
    {
        var writer = new AnswerBatchWriter();
        for (int left = random.Below(6); left > 0; left--) AddAny(random, writer);
        return writer.ToArray();
    }

    /// <summary>A batch of one answer.</summary>
    public static byte[] Answer(FuzzRandom random)
    {
        var writer = new AnswerBatchWriter();
        AddAny(random, writer);
        return writer.ToArray();
    }

    private static void AddAny(FuzzRandom random, AnswerBatchWriter writer)
    {
        switch (random.Below(10))
        {
            case 9: writer.AddCounted(1 + (long)(random.Number() >> 2), Bound(random)); break;
            case 6: writer.AddCommitted(new FoundVersion((long)(random.Number() >> 1))); break;
            case 7: writer.AddConflict(new FoundVersion((long)(random.Number() >> 1), random.Below(9))); break;
            case 8:
                writer.AddRow(new FoundVersion((long)(random.Number() >> 1), (long)(random.Number() >> 1)), random.Bytes(30));
                break;
            case 0: writer.AddValue(random.Bytes(30)); break;
            case 1: writer.AddMismatch(random.OneIn(2) ? null : random.Bytes(30)); break;
            case 2: writer.AddSessionOpened(new SessionId(Math.Max(1, random.Number()))); break;
            case 3: writer.AddWrongRange(FuzzFormation.Descriptor(random).Encode()); break;
            case 4: AddPage(random, writer); break;
            default:
                writer.Add(random.Of(AnswerStatus.Ok, AnswerStatus.NotFound, AnswerStatus.Busy,
                    AnswerStatus.SessionExpired, AnswerStatus.SequenceTooOld, AnswerStatus.Malformed, AnswerStatus.Frozen,
                    AnswerStatus.Refused));
                break;
        }
    }

    private static void AddPage(FuzzRandom random, AnswerBatchWriter writer)
    {
        writer.BeginPage();
        int rows = random.Below(4);
        for (int i = 0; i < rows; i++) writer.TryAddRow(Key(random), Value(random), int.MaxValue);
        writer.EndPage(more: rows > 0 && random.OneIn(2));
    }
}

/// <summary>Fuzzes the parser of a single encoded operation.</summary>
internal sealed class OperationTarget : FuzzTarget
{
    public override string Name => "operation";

    public override int Weight => 20;

    public override bool GeneratesValid => false; // Some generated operations exceed the limits.

    public override byte[] Generate(FuzzRandom random) => FuzzBatches.Any(random);

    public override Reading Read(byte[] input)
    {
        ParsedOperation.Parse(input, FuzzBatches.Limits, out AnswerStatus status);
        return new Reading(status == AnswerStatus.Ok);
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.IsAccepted) RequireSame(input, Written(input));
    }

    public override long AllocationBound(int inputLength) => 500;

    public static byte[] Written(ReadOnlySpan<byte> bytes)
    {
        ParsedOperation read = ParsedOperation.Parse(bytes, FuzzBatches.Limits, out _);
        return read.Kind switch
        {
            OperationKind.Put => Operation.Put(read.Family, read.Key, read.Value),
            OperationKind.Append => Operation.Append(read.Family, read.Key, read.Value),
            OperationKind.Delete => Operation.Delete(read.Family, read.Key),
            OperationKind.CompareAndSet => Operation.CompareAndSet(read.Family, read.Key,
                read.HasExpected ? read.Expected.ToArray() : null, read.HasValue ? read.Value.ToArray() : null),
            OperationKind.OpenSession => Operation.OpenSession(read.Milliseconds),
            OperationKind.Split => Written(ParsedSplit.Of(bytes, FuzzBatches.Limits)),
            >= OperationKind.Freeze and <= OperationKind.Thaw => Written(read.Kind, ParsedMerge.Of(bytes, FuzzBatches.Limits)),
            OperationKind.Yield => Operation.Yield.ToArray(),
            OperationKind.Enqueue => Operation.Enqueue(read.Family, read.Key, read.Value),
            OperationKind.DeleteRange =>
                Operation.DeleteRange(read.Family, new KeyRange(read.Key.ToArray(), read.End.ToArray()), read.MaxRows),
            OperationKind.Batch or OperationKind.Transaction or >= OperationKind.Prepare =>
                FuzzSteps.Written(bytes.ToArray()),
            OperationKind.Expire => Operation.Expire(read.Milliseconds, read.MaxRows),
            _ => Operation.AdvanceTime(read.Milliseconds),
        };
    }

    private static byte[] Written(OperationKind kind, in ParsedMerge read) => kind switch
    {
        OperationKind.Freeze => Operation.Freeze(read.Id, read.Other, read.RangeVersion),
        OperationKind.Absorb => Operation.Absorb(new MergeChunk(read.Id,
            new GroupDescriptor(read.Other, read.Start.ToArray(), read.End.ToArray(), read.RangeVersion, 0, []),
            read.OffsetBytes, read.TotalBytes, read.Checksum, read.Chunk.ToArray())),
        OperationKind.TakeOver => Operation.TakeOver(read.Id),
        OperationKind.Abandon => Operation.Abandon(read.Id),
        _ => Operation.Thaw(read.Id),
    };

    private static byte[] Written(in ParsedSplit read)
    {
        var replicas = new List<ReplicaId>();
        var reader = new ByteReader(read.Replicas);
        while (reader.TryVarint(out ulong replica)) replicas.Add(new ReplicaId(replica));
        return Operation.Split(ApplyTarget.Descriptor with { RangeVersion = read.RangeVersion, ConfigVersion = read.ConfigVersion },
            read.Key, read.Child, replicas);
    }
}

/// <summary>Fuzzes the parser of command batches, which are the payload of log entries.</summary>
internal sealed class CommandBatchTarget : FuzzTarget
{
    public override string Name => "command-batch";

    public override int Weight => 20;

    public override byte[] Generate(FuzzRandom random) => FuzzBatches.Commands(random);

    public override Reading Read(byte[] input)
    {
        var reader = new CommandBatchReader(input);
        while (reader.MoveNext())
        {
        }
        // Broken framing must also be refused with a reason.
        bool isSound = CommandBatchReader.IsWellFormed(input, FuzzBatches.Limits, out _, out string? problem);
        FuzzBatches.RequireOneVerdict(isSound, reader.IsMalformed, problem);
        return new Reading(!reader.IsMalformed, isSound);
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (!reading.IsAccepted) return;
        var writer = new CommandBatchWriter();
        var reader = new CommandBatchReader(input);
        while (reader.MoveNext())
        {
            if (reader.Session.IsNone) writer.AddUnsessioned(reader.Operation);
            else writer.Add(reader.Session, reader.Sequence, reader.FirstUnacknowledged, reader.Operation);
            if (reading.Content is true) RequireSame(reader.Operation, OperationTarget.Written(reader.Operation));
        }
        RequireSame(input, writer.ToArray());
    }

    public override long AllocationBound(int inputLength) => 2_000;
}

/// <summary>Fuzzes the parser of read batches, which hold gets and scans.</summary>
internal sealed class ReadBatchTarget : FuzzTarget
{
    public override string Name => "read-batch";

    public override int Weight => 20;

    public override byte[] Generate(FuzzRandom random) => FuzzBatches.Reads(random);

    public override Reading Read(byte[] input)
    {
        var reader = new ReadBatchReader(input);
        while (reader.MoveNext())
        {
        }
        bool isSound = ReadBatchReader.IsWellFormed(input, FuzzBatches.Limits, out _, out string? problem);
        FuzzBatches.RequireOneVerdict(isSound, reader.IsMalformed, problem);
        return new Reading(!reader.IsMalformed);
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (!reading.IsAccepted) return;
        var writer = new ReadBatchWriter();
        var reader = new ReadBatchReader(input);
        while (reader.MoveNext())
        {
            int flags = (reader.IsReverse ? ReadBatchWriter.Reverse : 0) | (reader.IsKeysOnly ? ReadBatchWriter.KeysOnly : 0)
                | (reader.IsCount ? ReadBatchWriter.CountOnly : 0) | (
                    reader.HasVersions ? ReadBatchWriter.WithVersions : 0);
            if (reader.IsScan)
                writer.AddRange(reader.Family, reader.Start, reader.End, reader.Limit, (byte)flags, reader.MaxBytes);
            else if (reader.WantsVersion) writer.AddRow(reader.Family, reader.Key);
            else writer.AddGet(reader.Family, reader.Key);
        }
        RequireSame(input, writer.ToArray());
    }

    public override long AllocationBound(int inputLength) => 2_000;
}

/// <summary>Fuzzes the parser of a leader's answer to a fill.</summary>
internal sealed class FillAnswerTarget : FuzzTarget
{
    public override string Name => "fill-answer";

    public override byte[] Generate(FuzzRandom random) =>
        new FillAnswer((FillStatus)random.Below(5), random.Below(100_000), FuzzBatches.Key(random)).Encode();

    public override Reading Read(byte[] input)
    {
        try
        {
            return new Reading(true, FillAnswer.Decode(input));
        }
        catch (InvalidDataException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is FillAnswer answer) RequireSame(input, answer.Encode(), oneForm: false);
    }

    public override long AllocationBound(int inputLength) => 4096 + (2L * inputLength);
}

/// <summary>Fuzzes the parser of the answer batches that a group returns.</summary>
internal sealed class AnswerBatchTarget : FuzzTarget
{
    public override string Name => "answer-batch";

    public override int Weight => 20;

    public override byte[] Generate(FuzzRandom random) => FuzzBatches.Answers(random);

    public override Reading Read(byte[] input)
    {
        try
        {
            OperationAnswer[] answers = OperationAnswer.ReadAll(input);
            var reader = new AnswerBatchReader(input);
            while (reader.MoveNext())
            {
                if (reader.Status == AnswerStatus.WrongRange) _ = reader.Descriptor;
            }
            return new Reading(true, answers);
        }
        catch (InvalidDataException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is not OperationAnswer[] answers) return;
        foreach (OperationAnswer answer in answers)
            if (answer.HasMore && answer.Rows.Length == 0)
                throw new FindingException("a page without rows claims that more follow");
        var whole = new AnswerBatchReader(input);
        int half = answers.Length / 2;
        var combined = new AnswerBatchWriter();
        combined.AddAll(whole.TakeSlice(half));
        combined.AddAll(whole.TakeSlice(answers.Length - half));
        RequireSame(input, combined.ToArray());
        RequireSame(input, Written(input));
    }

    // A one-byte answer or a two-byte row in the input takes eighty bytes in memory.
    public override long AllocationBound(int inputLength) => 3_000 + (120L * inputLength);

    private static byte[] Written(byte[] input)
    {
        var writer = new AnswerBatchWriter();
        var reader = new AnswerBatchReader(input);
        while (reader.MoveNext())
        {
            switch (reader.Status)
            {
                case AnswerStatus.Value: writer.AddValue(reader.Value); break;
                case AnswerStatus.Mismatch: writer.AddMismatch(reader.HasValue ? reader.Value.ToArray() : null); break;
                case AnswerStatus.SessionOpened: writer.AddSessionOpened(reader.Session); break;
                case AnswerStatus.WrongRange: writer.AddWrongRange(reader.Descriptor.Encode()); break;
                case AnswerStatus.Committed: writer.AddCommitted(reader.Version); break;
                case AnswerStatus.Computed: writer.AddCommitted(reader.Version, reader.Value); break;
                case AnswerStatus.Conflict: writer.AddConflict(reader.Version); break;
                case AnswerStatus.OutOfBounds: writer.AddConflict(reader.Version, reader.Value); break;
                case AnswerStatus.Aborted: writer.AddAborted(reader.Version.Version); break;
                case AnswerStatus.Counted: writer.AddCounted(reader.CountedRows, reader.NextKey); break;
                case AnswerStatus.Row: writer.AddRow(reader.Version, reader.Value); break;
                case AnswerStatus.Page:
                    writer.BeginPage();
                    PageReader rows = reader.Rows;
                    while (rows.MoveNext()) writer.TryAddRow(rows.Key.ToArray(), rows.Value.ToArray(), int.MaxValue);
                    writer.EndPage(reader.More);
                    break;
                default: writer.Add(reader.Status); break;
            }
        }
        return writer.ToArray();
    }
}
