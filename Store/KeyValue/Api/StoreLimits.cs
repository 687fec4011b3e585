using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The limits of a store. They are fixed for all nodes when the cluster forms, because they affect the result of
/// applying a command.
/// </summary>
public sealed record StoreLimits
{
    private const byte Version = 1;

    /// <summary>The largest key. Default 4 KiB, at most 64 KiB.</summary>
    public int MaxKeyBytes { get; init; } = 4096;

    /// <summary>The largest value. Default 1 MiB, at most 64 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The maximum size of one operation, such as a batch or transaction. It also limits the total size of the answers
    /// to one log entry or one batch of reads; operations whose answers do not fit get <see cref="AnswerStatus.Busy"/>.
    /// Default 4 MiB. It must be large enough for two values and a key.
    /// </summary>
    public int MaxBatchBytes { get; init; } = 4 << 20;

    /// <summary>
    /// How many writes of one session may be in flight or have their answers kept. Default 1,024, at most 65,536.
    /// </summary>
    public int SessionWindow { get; init; } = 1024;

    /// <summary>
    /// The maximum total size of the values in the answers that a session keeps for retries. Default 4 MiB. It must be
    /// large enough for two values.
    /// </summary>
    public int SessionAnswerBytes { get; init; } = 4 << 20;

    /// <summary>
    /// How many sessions may be open in one group. A request for another is answered <see cref="AnswerStatus.Busy"/>.
    /// Default 100,000.
    /// </summary>
    public int MaxSessions { get; init; } = 100_000;

    /// <summary>
    /// The maximum size of the rows in one page of a scan. A single larger row is still returned. Default 1 MiB.
    /// </summary>
    public int ScanPageBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The timeout with which clients open sessions, and the longest allowed. Default 300,000, which is five minutes.
    /// </summary>
    public long SessionTimeoutMilliseconds { get; init; } = 5 * 60 * 1000;

    /// <summary>Returns a message for each invalid limit; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        void Check(bool valid, string problem)
        {
            if (!valid) problems.Add(problem);
        }
        Check(MaxKeyBytes is >= 1 and <= 1 << 16, "MaxKeyBytes must be 1 to 65,536.");
        Check(MaxValueBytes is >= 0 and <= 64 << 20, "MaxValueBytes must be 0 to 64 MiB.");
        Check(MaxBatchBytes <= 1 << 30 && MaxBatchBytes >= (2L * MaxValueBytes) + MaxKeyBytes + 64,
            "MaxBatchBytes must hold two values, a key and 64 bytes, and be at most 1 GiB.");
        Check(SessionWindow is >= 1 and <= 1 << 16, "SessionWindow must be 1 to 65,536.");
        // Room for two values guarantees room for the answer to the oldest unanswered write, because the answers kept
        // for later writes take less than one value.
        Check(SessionAnswerBytes >= 2L * MaxValueBytes && SessionAnswerBytes <= 1 << 30,
            "SessionAnswerBytes must hold two values and be at most 1 GiB.");
        Check(MaxSessions is >= 1 and <= 10_000_000, "MaxSessions must be 1 to 10,000,000.");
        Check(ScanPageBytes is >= 1 and <= 1 << 30, "ScanPageBytes must be 1 byte to 1 GiB.");
        Check(SessionTimeoutMilliseconds >= 1, "SessionTimeoutMilliseconds must be at least 1.");
        return problems;
    }

    /// <summary>Checks a key and a value against these limits, as a put would.</summary>
    /// <exception cref="KeyValueArgumentException">The message says what is too large, or that the key is
    /// empty.</exception>
    public void Check(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        ArgumentChecks.CheckKey(key, ColumnFamily.Default, this);
        ArgumentChecks.CheckValue(value, this);
    }

    /// <summary>Encodes the limits for the formation record and for snapshots.</summary>
    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(Version);
        foreach ((_, long value) in Fields()) buffer.Varint((ulong)value);
        return buffer.ToArray();
    }

    /// <summary>Describes how other limits differ from these; null if they are equal.</summary>
    internal string? DifferenceTo(StoreLimits other)
    {
        if (this == other) return null;
        return string.Join(", ", Fields().Zip(other.Fields()).Where(pair => pair.First.Value != pair.Second.Value)
            .Select(pair => $"{pair.First.Name} {pair.First.Value} against {pair.Second.Value}"));
    }

    /// <summary>Reads limits from their encoded bytes.</summary>
    /// <exception cref="InvalidDataException">The bytes are invalid or have an unknown version.</exception>
    public static StoreLimits Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) throw new InvalidDataException("The store's limits are missing.");
        var reader = new FieldReader(bytes);
        byte version = reader.ReadByte();
        if (version != Version)
        {
            throw new InvalidDataException(
                $"The store's limits have version {version}; this program understands {Version}. Start a newer "
                + "program.");
        }
        var limits = new StoreLimits
        {
            MaxKeyBytes = reader.ReadInt(),
            MaxValueBytes = reader.ReadInt(),
            MaxBatchBytes = reader.ReadInt(),
            SessionWindow = reader.ReadInt(),
            SessionAnswerBytes = reader.ReadInt(),
            MaxSessions = reader.ReadInt(),
            ScanPageBytes = reader.ReadInt(),
            SessionTimeoutMilliseconds = reader.ReadLong(),
        };
        if (!reader.IsComplete)
            throw new InvalidDataException("The store's limits have the wrong length, or hold an invalid number.");
        IReadOnlyList<string> problems = limits.Validate();
        if (problems.Count > 0)
            throw new InvalidDataException($"The store's limits are invalid: {string.Join(' ', problems)}");
        return limits;
    }

    private (string Name, long Value)[] Fields() =>
    [
        (nameof(MaxKeyBytes), MaxKeyBytes), (nameof(MaxValueBytes), MaxValueBytes),
            (nameof(MaxBatchBytes), MaxBatchBytes),
        (nameof(SessionWindow), SessionWindow), (nameof(SessionAnswerBytes), SessionAnswerBytes),
        (nameof(MaxSessions), MaxSessions), (nameof(ScanPageBytes), ScanPageBytes),
        (nameof(SessionTimeoutMilliseconds), SessionTimeoutMilliseconds),
    ];
}
