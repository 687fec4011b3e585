using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.Extensions;

/// <summary>What silos must agree on about an index.</summary>
/// <param name="Class">The stored name of the states' class, which a rename with an alias does not change.</param>
internal sealed record IndexShape(string Class, string Name, bool IsUnique)
{
    /// <summary>For the indexes of one state, whose class may have several names during a deployment.</summary>
    public static readonly IEqualityComparer<IndexShape> OfAnyClass = EqualityComparer<IndexShape>.Create(
        (one, other) => (one?.Name, one?.IsUnique) == (other?.Name, other?.IsUnique),
        shape => shape.Name.GetHashCode(StringComparison.Ordinal));
}

/// <summary>These numbers are stored.</summary>
internal enum IndexStage : byte
{
    Building,
    Ready,

    /// <summary>The build has met duplicates, or states that it could not read.</summary>
    Failed,
}

/// <summary>One index in the catalog.</summary>
/// <param name="Id">Never used again, not even for the same index after a rebuild.</param>
/// <param name="Kinds">The prefixes of the kinds of states that it covers, in order.</param>
internal sealed record StoredIndex(long Id, IndexShape Shape, string[] Kinds)
{
    /// <summary>A longer value is cut, and told from others by its hash.</summary>
    public const int MostKeyedBytes = 512;

    public const int DigestBytes = 16;

    public IndexStage Stage { get; init; }

    /// <summary>The key of the last state that the build has visited.</summary>
    public string After { get; init; } = "";

    public long Visited { get; init; }

    public long ProblemCount { get; init; }

    /// <summary>The first few problems.</summary>
    public string[] Problems { get; init; } = [];

    public static string PrefixOf(string service, long id) => $"{ProviderKeys.Root}indexes/{service}/{id}/";

    /// <summary>The start of the entries' keys. Each entry holds the key of its state.</summary>
    public byte[] Entries(string service) => ProviderKeys.Encode($"{PrefixOf(service, Id)}entries/");

    /// <summary>The start of the keys that mark states whose entries may be out of date.</summary>
    public string Marks(string service) => $"{PrefixOf(service, Id)}marks/";

    public byte[] MarkKey(StateAddress state) =>
        ProviderKeys.Encode(Marks(state.Kind.Service) + state.Path[StateKind.Root.Length..]);

    /// <summary>How the entries of a value begin. No longer value goes on with a zero byte.</summary>
    public static byte[] KeyOf(byte[] value) =>
        value.Length <= MostKeyedBytes ? [.. value, 0] : [.. value[..MostKeyedBytes], .. Digest(value), 0];

    /// <summary>The part of an entry's key after <see cref="Entries"/>.</summary>
    public byte[] EntryOf(byte[] value, StateAddress state) =>
        Shape.IsUnique ? KeyOf(value) : [.. KeyOf(value), .. Digest(state.RowKey)];

    /// <summary>Identifies a state by a digest of its row's key, so that a query can remember many states in little memory.</summary>
    public static UInt128 IdOf(ReadOnlyMemory<byte> rowKey) => BinaryPrimitives.ReadUInt128LittleEndian(Digest(rowKey.Span));

    private static byte[] Digest(ReadOnlySpan<byte> bytes) => SHA256.HashData(bytes)[..DigestBytes];
}

/// <summary>
/// Tells the writers of one kind of states that its indexes or recorders have changed. A write requires its bucket's guard row to
/// hold the epoch that the writer knows. Once all guards hold the new one, no write can miss the change.
/// </summary>
internal sealed record GuardedKind(string Prefix, long Epoch, bool AreGuardsWritten);

/// <summary>All indexes, histories and feeds of one service.</summary>
/// <param name="Epoch">The last number that was given to an index or to a change of guards.</param>
/// <param name="Dropped">The indexes whose rows are still to be deleted.</param>
internal sealed record IndexCatalog(long Epoch, GuardedKind[] Kinds, StoredIndex[] Indexes, long[] Dropped)
{
    public static readonly IndexCatalog Empty = new(0, [], [], []);

    public Recorder[] Recorders { get; init; } = [];

    public bool NeedsUpkeep => Dropped.Length > 0 || Array.Exists(Kinds, kind => !kind.AreGuardsWritten);

    public static byte[] KeyOf(string service) => ProviderKeys.Encode($"{ProviderKeys.Root}indexes/{service}/catalog");

    /// <summary>The row with the stored name of the class that has this alias.</summary>
    public static byte[] AliasKeyOf(string service, string alias) =>
        ProviderKeys.Encode($"{ProviderKeys.Root}indexes/{service}/aliases/{ProviderKeys.Part(alias)}");

    /// <summary>The newest index of a shape. During a rebuild, its predecessor is still kept up.</summary>
    public StoredIndex? Find(IndexShape shape) => Array.FindLast(Indexes, index => index.Shape == shape);

    public StoredIndex? FindOldest(IndexShape shape) => Array.Find(Indexes, index => index.Shape == shape);

    public StoredIndex? Find(long id) => Array.Find(Indexes, index => index.Id == id);

    public StoredIndex[] IndexesOf(StateKind kind)
    {
        if (Indexes.Length == 0) return [];
        string prefix = kind.Prefix;
        return [.. Indexes.Where(index => index.Kinds.Contains(prefix))];
    }

    public Recorder[] RecordersOf(StateKind kind) =>
        Recorders.Length == 0 ? [] : Array.FindAll(Recorders, one => Array.Exists(one.Kinds, covered => kind.HasPrefix(covered.Prefix)));

    /// <summary>Whether a kind has a guard or an index. Every write asks this, so it allocates nothing.</summary>
    public bool Mentions(StateKind kind)
    {
        foreach (GuardedKind guarded in Kinds)
            if (kind.HasPrefix(guarded.Prefix)) return true;
        foreach (StoredIndex index in Indexes)
        {
            foreach (string prefix in index.Kinds)
                if (kind.HasPrefix(prefix)) return true;
        }
        return false;
    }

    /// <summary>Whether an index, or its predecessor, has an entry for every value that a state has. True if it is gone.
    /// </summary>
    public bool IsComplete(long id) => Find(id) is not { } index || Array.Exists(Indexes, other =>
        other.Shape == index.Shape && other.Id <= id && other.Stage != IndexStage.Building
        && other.Kinds.SequenceEqual(index.Kinds));

    /// <summary>Adds an index, or more kinds to it. Returns this catalog if it has all that.</summary>
    /// <param name="reguardsAllKinds">Whether the writers of its other kinds must learn that it is being built again.</param>
    public IndexCatalog Add(IndexShape shape, IEnumerable<string> kinds, bool reguardsAllKinds = false)
    {
        StoredIndex? old = Find(shape);
        string[] added = [.. kinds.Except(old?.Kinds ?? [])];
        if (old is not null && added.Length == 0) return this;
        var index = new StoredIndex(
            old?.Id ?? Epoch + 1, shape, [.. added.Concat(old?.Kinds ?? []).Order(StringComparer.Ordinal)]);
        return Reguard(reguardsAllKinds ? index.Kinds : added) with
        {
            Indexes = [.. Indexes.Where(other => other.Id != index.Id), index],
        };
    }

    /// <summary>Adds a successor. The oldest index of the shape stays until that is ready, so values stay unique.
    /// </summary>
    public IndexCatalog Rebuild(IndexShape shape)
    {
        if (Find(shape) is not { } newest) return this;
        IndexCatalog rest =
            Indexes.Where(index => index.Shape == shape).Skip(1).Aggregate(this, (all, one) => all.Drop(one));
        return rest.Reguard(newest.Kinds) with
        {
            Indexes = [.. rest.Indexes, new(rest.Epoch + 1, shape, newest.Kinds)]
        };
    }

    /// <summary>Stores the progress of a build, and drops the predecessors of an index that is ready.</summary>
    /// <param name="keepsOlder">Whether other builds still use the predecessor.</param>
    public IndexCatalog Update(StoredIndex next, bool keepsOlder = false) => Indexes
        .Where(index => next.Stage == IndexStage.Ready && !keepsOlder
            && index.Shape == next.Shape && index.Id < next.Id)
        .Aggregate(this with { Indexes = Array.ConvertAll(Indexes, index => index.Id == next.Id ? next : index) },
            (all, old) => all.Drop(old));

    public IndexCatalog Drop(StoredIndex index) => Reguard(index.Kinds) with
    {
        Indexes = [.. Indexes.Where(other => other.Id != index.Id)],
        Dropped = [.. Dropped, index.Id],
    };

    /// <summary>Changes what the recorders know of their kinds. Returns this catalog if nothing changes.</summary>
    public IndexCatalog ChangeKinds(Func<Recorder, RecordedKind, RecordedKind> change) =>
        Recorders.Any(one => one.Kinds.Any(kind => change(one, kind) != kind))
            ? this with { Recorders = [.. Recorders.Select(one => one with { Kinds = Array.ConvertAll(one.Kinds, kind => change(one, kind)) })] }
            : this;

    /// <summary>For states that were written past their recorders: histories begin again, and feeds send all states.</summary>
    public IndexCatalog RestartRecorders() =>
        Reguard([]).ChangeKinds((one, kind) => new(kind.Prefix, Epoch + 1) { SentThrough = one.Feed is null ? null : "" });

    public static IndexCatalog Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new IndexCatalog(reader.ReadNumber(),
            reader.ReadList(_ => new GuardedKind(ReadKind(reader), reader.ReadNumber(), reader.ReadBoolean())),
            reader.ReadList(_ => new StoredIndex(reader.ReadNumber(),
                new IndexShape(reader.ReadString(), reader.ReadString(), reader.ReadBoolean()),
                reader.ReadList(ReadKind))
            {
                Stage = (IndexStage)reader.ReadByte(),
                After = reader.ReadString(),
                Visited = reader.ReadNumber(),
                ProblemCount = reader.ReadNumber(),
                Problems = reader.ReadList(_ => reader.ReadString()),
            }),
            reader.ReadList(RowFormat.ReadNumber))
        {
            Recorders = reader.BaseStream.Position < row.Length ? reader.ReadList(Recorder.Read) : [],
        });

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteNumber(Epoch);
        writer.WriteList(Kinds, kind =>
        {
            writer.Write(kind.Prefix);
            writer.WriteNumber(kind.Epoch);
            writer.Write(kind.AreGuardsWritten);
        });
        writer.WriteList(Indexes, index =>
        {
            writer.WriteNumber(index.Id);
            writer.Write(index.Shape.Class);
            writer.Write(index.Shape.Name);
            writer.Write(index.Shape.IsUnique);
            writer.WriteList(index.Kinds, writer.Write);
            writer.Write((byte)index.Stage);
            writer.Write(index.After);
            writer.WriteNumber(index.Visited);
            writer.WriteNumber(index.ProblemCount);
            writer.WriteList(index.Problems, writer.Write);
        });
        writer.WriteList(Dropped, writer.WriteNumber);
        if (Recorders.Length > 0) writer.WriteList(Recorders, recorder => recorder.Write(writer));
    });

    /// <summary>Begins a new epoch, which the writers of these kinds must learn.</summary>
    public IndexCatalog Reguard(string[] kinds) => this with
    {
        Epoch = Epoch + 1,
        Kinds = [.. Kinds.Where(kind => !kinds.Contains(kind.Prefix)),
            .. kinds.Select(prefix => new GuardedKind(prefix, Epoch + 1, AreGuardsWritten: false))],
    };

    private static string ReadKind(BinaryReader reader) => StateKind.Parse(reader.ReadString()).Prefix;
}
