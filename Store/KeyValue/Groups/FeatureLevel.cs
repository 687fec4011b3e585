using System.Text;
using System.Text.Unicode;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The set of features that a group uses. A log entry raises the level, and it never falls. Commands that need a level
/// appear only after that entry, so no replica meets a command that it does not know. The cluster's level is the
/// highest that all its nodes support, and no group exceeds it.
/// </summary>
/// <param name="Number">0 stands for the features of version 0.1.0.</param>
/// <param name="Program">The first release that supports this level.</param>
internal sealed record FeatureLevel(int Number, string Program)
{
    /// <summary>Versions of rows, deadlines, transactions.</summary>
    public const int Versions = 1;

    /// <summary>Range deletes, counts, scans without values, and ordered appends.</summary>
    public const int Ranges = 2;

    /// <summary>Transactions that add rows to queues.</summary>
    public const int EnqueueInTransaction = 3;

    /// <summary>The notes that count the rows of a split before it is proposed, and that announce its commit.</summary>
    public const int CountedSplits = 3;

    /// <summary>Fills from a backup.</summary>
    public const int Bulk = 3;

    /// <summary>The level of 0.4.0.</summary>
    public const int Release040 = 3;

    /// <summary>Writes whose values the replicas build from rows that they have.</summary>
    public const int Patches = 4;

    /// <summary>The level of 0.6.0: increments, kept and renewed deadlines, and conditions on ranges.</summary>
    public const int Release060 = 5;

    /// <summary>The level of 0.7.0.</summary>
    public const int Release070 = 6;

    /// <summary>Prepares that yield to waiting writes, and that share the locks on keys which they only read.</summary>
    public const int LockLine = Release070;

    /// <summary>Increments that give a new key a time to live.</summary>
    public const int ExpiringIncrements = Release070;

    /// <summary>The level of 0.8.0.</summary>
    public const int Release080 = 7;

    /// <summary>Increments with a minimum and a maximum.</summary>
    public const int BoundedIncrements = Release080;

    /// <summary>The level of 0.9.0. No call or setting of an earlier release may switch it on.</summary>
    public const int Release090 = 8;

    /// <summary>The disk engine's summaries of large rows, which an older program would not keep up to date.</summary>
    public const int RowSummaries = Release090;

    /// <summary>
    /// The level of the previous release, which clients and providers take for granted. A cluster rises to it as soon
    /// as no running node is older. A higher level waits, so that the upgrade can be rolled back.
    /// </summary>
    /// <remarks>
    /// Groups still run below it: new ones begin at level 0, old data replays, and the seeds' store stays at level 1.
    /// </remarks>
    public const int Floor = Release080;

    /// <summary>The level before any entry has raised it.</summary>
    public static readonly FeatureLevel First = new(0, "0.1.0");

    /// <summary>The highest level that this program supports.</summary>
    public static readonly FeatureLevel Highest = new(Release090, "0.9.0");

    private static readonly FeatureLevel[] s_known =
    [
        First, new(Versions, "0.2.0"), new(Ranges, "0.3.0"), new(Release040, "0.4.0"), new(Patches, "0.5.0"),
        new(Release060, "0.6.0"), new(Release070, "0.7.0"), new(Release080, "0.8.0"), Highest,
    ];

    /// <summary>
    /// If this program does not support the level, an error text that the caller prefixes with a subject; otherwise
    /// null.
    /// </summary>
    public string? WhyUnknown => Number <= Highest.Number
        ? null
        : $"needs version {Program} of this program or later; this is {Highest.Program}. "
            + "Start the newer version on this node.";

    /// <param name="number">At most that of <see cref="Highest"/>.</param>
    public static FeatureLevel Of(int number) => s_known[number];

    /// <summary>The error text for a feature that needs a higher level than the cluster has reached.</summary>
    public static string Refusal(string what, int level) =>
        $"{what} needs all nodes to run version {Of(level).Program} or later";

    /// <summary>The payload of an <see cref="Core.EntryKind.Level"/> entry; also part of snapshots.</summary>
    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Varint((ulong)Number);
        buffer.Block(Encoding.UTF8.GetBytes(Program));
        return buffer.ToArray();
    }

    /// <summary>
    /// Decodes a level; null if the bytes are invalid. A level above <see cref="Highest"/> may have extra bytes.
    /// </summary>
    public static FeatureLevel? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        bool read = reader.TryVarint(out ulong number) && number is > 0 and <= int.MaxValue;
        return read && reader.TryBlock(out ReadOnlySpan<byte> program) && Utf8.IsValid(program)
            && (reader.IsAtEnd || number > (ulong)Highest.Number)
            ? new FeatureLevel((int)number, Encoding.UTF8.GetString(program))
            : null;
    }
}
