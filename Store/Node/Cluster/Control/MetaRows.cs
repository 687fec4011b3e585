using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A node as the meta group holds it.</summary>
internal sealed record NodeRow(NodeName Name, StoreId Store, string Zone, NodeIntent Intent);

/// <summary>
/// The rows of the meta group, in the default column family. <c>n/NAME</c>: a node. <c>g/ID</c>: a group as last
/// reported. <c>o/ID</c>: a group's planned move. <c>s/CHILD</c>: the parent in an ordered split. <c>m/ID</c>: an
/// unfinished merge. <c>x/ID</c>: a group that was merged away. <c>id</c>: the next group number. <c>im</c>: the next
/// merge number. <c>b</c>: whether balancing is on. <c>l</c>: the cluster's <see cref="FeatureLevel"/>, if any, which
/// keeps an older program from becoming the controller. Each value begins with a version byte. The row
/// <c>u</c>, a <see cref="HoldRow"/>, lies in <see cref="HiddenFamily"/>. The <see cref="Boundaries"/>,
/// <c>d/ID</c> for load and from level 5 <c>z/ID</c> for size, lie in <see cref="LoadFamily"/>.
/// </summary>
internal static class MetaRows
{
    /// <summary>Holds the <see cref="HoldRow"/>. Existing stores have it there, so it must not move.</summary>
    public const ColumnFamily HiddenFamily = ColumnFamily.Write;

    /// <summary>Holds the <see cref="Boundaries"/>, which must not move either.</summary>
    public const ColumnFamily LoadFamily = ColumnFamily.Lock;

    private const byte Version = 1;
    private const string NodePrefix = "n/";
    private const string GroupPrefix = "g/";
    private const string MovePrefix = "o/";
    private const string MergePrefix = "m/";
    private const string MergedPrefix = "x/";
    private const string SplitPrefix = "s/";
    private const string LoadBoundaryPrefix = "d/", SizeBoundaryPrefix = "z/";
    private const string NextGroupKey = "id";
    private const string NextMergeKey = "im";
    private const string BalanceKey = "b";
    private const string LevelKey = "l";
    private const string HoldKey = "u";

    public static WriteOperation Put(NodeRow node)
    {
        ByteBuffer value = Begin();
        Write(value, node);
        return Row(NodePrefix + node.Name.Value, value);
    }

    public static WriteOperation Put(GroupDescriptor group)
    {
        ByteBuffer value = Begin();
        value.Block(group.Encode());
        return Row(GroupPrefix + Number(group.Group), value);
    }

    public static WriteOperation Put(GroupId group, PlannedMove move)
    {
        ByteBuffer value = Begin();
        value.Flag(move.From is not null);
        if (move.From is { } from) value.Name(from);
        value.Name(move.To);
        value.Flag(move.IsAsked);
        value.Text(move.Reason);
        return Row(MovePrefix + Number(group), value);
    }

    public static WriteOperation Put(PlannedMerge merge)
    {
        ByteBuffer value = Begin();
        value.Varint(merge.Source.Value);
        value.Varint(merge.Target.Value);
        value.Varint(merge.RangeVersion);
        value.Flag(merge.IsAsked);
        value.Text(merge.Reason);
        value.Byte((byte)merge.Phase);
        value.Text(merge.Problem);
        return Row(MergePrefix + Number(merge.Id.Value), value);
    }

    /// <summary>
    /// The tombstone row of a merged group, which is kept for ever. It is the only way to tell a long-absent node that
    /// its replica's group no longer exists. The controller cannot infer this from an unknown group id, because a
    /// split-off group may take weeks to report, and until then its parent may still be listed with all the keys. Each
    /// merge costs 12 to 16 bytes here, and 2 to 10 bytes in the map that a new controller sends to every node.
    /// </summary>
    public static WriteOperation Put(MergedGroup merged)
    {
        ByteBuffer value = Begin();
        value.Varint(merged.Into.Value);
        return Row(MergedPrefix + Number(merged.Group), value);
    }

    public static WriteOperation PutNextMerge(ulong next)
    {
        ByteBuffer value = Begin();
        value.Varint(next);
        return Row(NextMergeKey, value);
    }

    /// <summary>A split that is ordered and whose child has not reported yet.</summary>
    public static WriteOperation PutSplit(GroupId child, GroupId parent)
    {
        ByteBuffer value = Begin();
        value.Varint(parent.Value);
        return Row(SplitPrefix + Number(child), value);
    }

    public static WriteOperation DeleteSplit(GroupId child) => new(Key(SplitPrefix + Number(child)), null);

    public static WriteOperation Put(GroupId group, Boundary boundary)
    {
        ByteBuffer value = Begin();
        value.Block(boundary.Start);
        return Delete(group, boundary) with { Value = value.ToArray() };
    }

    public static WriteOperation Delete(GroupId group, Boundary boundary) =>
        new(Key((boundary.Cause == SplitCause.Load ? LoadBoundaryPrefix : SizeBoundaryPrefix) + Number(group)), null, LoadFamily);

    public static WriteOperation PutNextGroup(uint next)
    {
        ByteBuffer value = Begin();
        value.Varint(next);
        return Row(NextGroupKey, value);
    }

    public static WriteOperation PutBalance(bool isOn)
    {
        ByteBuffer value = Begin();
        value.Flag(isOn);
        return Row(BalanceKey, value);
    }

    public static WriteOperation PutLevel(int level)
    {
        ByteBuffer value = Begin();
        value.Varint((ulong)level);
        return Row(LevelKey, value);
    }

    public static WriteOperation Put(HoldRow hold)
    {
        ByteBuffer value = Begin();
        value.Varint((ulong)hold.Level);
        value.Varint((ulong)hold.Passed.Ticks);
        value.Varint((ulong)hold.WrittenAt.UtcTicks);
        return new WriteOperation(Key(HoldKey), value.ToArray(), HiddenFamily);
    }

    public static WriteOperation DeleteMove(GroupId group) => new(Key(MovePrefix + Number(group)), null);

    public static WriteOperation DeleteMerge(MergeId merge) => new(Key(MergePrefix + Number(merge.Value)), null);

    public static WriteOperation DeleteGroup(GroupId group) => new(Key(GroupPrefix + Number(group)), null);

    public static void Write(ByteBuffer buffer, NodeRow node)
    {
        buffer.Name(node.Name);
        buffer.Guid(node.Store.Value);
        buffer.Text(node.Zone);
        buffer.Byte((byte)node.Intent);
    }

    public static bool TryRead(ref ByteReader reader, [NotNullWhen(true)] out NodeRow? node) =>
        reader.TryRead(ReadNode, out node);

    /// <summary>Adds a row's content to the state.</summary>
    /// <exception cref="InvalidDataException">This version cannot read the row. The state is then unusable.</exception>
    public static void Load(MetaState state, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        string name = Encoding.UTF8.GetString(key);
        var reader = new FieldReader(value);
        reader.Require(reader.ReadByte() == Version);
        if (name is [_, '/', .. var suffix]) LoadItem(state, name[..2], suffix, ref reader);
        else LoadClusterValue(state, name, ref reader);
        if (!reader.IsComplete)
            throw new InvalidDataException($"The meta group holds a row that cannot be read "
                + $"({name}): a newer program wrote it. Run that version on every node.");
    }

    /// <summary>Reads one of the rows that exist for each node, group or merge.</summary>
    private static void LoadItem(MetaState state, string prefix, string suffix, ref FieldReader reader)
    {
        bool hasId = ulong.TryParse(suffix, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id);
        GroupId? named = hasId && id <= uint.MaxValue ? new GroupId((uint)id) : null;
        switch (prefix, named)
        {
            case (NodePrefix, _):
                NodeRow node = ReadNode(ref reader);
                state.Nodes[node.Name] = node;
                break;
            case (GroupPrefix, _):
                GroupDescriptor descriptor = reader.ReadDescriptor();
                state.Groups[descriptor.Group] = descriptor;
                break;
            case (MergePrefix, _) when hasId: state.Merges[new MergeId(id)] = ReadMerge(id, ref reader); break;
            case (MovePrefix, { } group): state.Moves[group] = ReadMove(ref reader); break;
            case (MergedPrefix, { } group): state.Merged[group] = reader.ReadGroup(); break;
            case (SplitPrefix, { } child): state.Splits[child] = reader.ReadGroup(); break;
            case (LoadBoundaryPrefix or SizeBoundaryPrefix, { } group):
                SplitCause cause = prefix == LoadBoundaryPrefix ? SplitCause.Load : SplitCause.Size;
                state.Boundaries[group] = new Boundary(cause, reader.ReadBytes().ToArray());
                break;
            default: reader.Fail(); break;
        }
    }

    /// <summary>Reads one of the rows that exist once per cluster.</summary>
    private static void LoadClusterValue(MetaState state, string name, ref FieldReader reader)
    {
        switch (name)
        {
            case NextMergeKey: state.NextMerge = reader.ReadVarint(); break;
            case NextGroupKey: state.NextGroup = reader.ReadGroup().Value; break;
            case BalanceKey: state.IsBalanceOn = reader.ReadBool(); break;
            case LevelKey: state.Level = reader.ReadInt(FeatureLevel.Highest.Number); break;
            case HoldKey:
                state.Hold = new HoldRow(reader.ReadInt(), new TimeSpan(reader.ReadLong()),
                    new DateTimeOffset(reader.ReadLong(DateTimeOffset.MaxValue.UtcTicks), TimeSpan.Zero));
                break;
            default: reader.Fail(); break;
        }
    }

    private static NodeRow ReadNode(ref FieldReader reader) => new(
        reader.ReadName(), new StoreId(reader.ReadGuid()), reader.ReadText(),
        (NodeIntent)reader.ReadByte(max: (byte)NodeIntent.Removed));

    private static PlannedMove ReadMove(ref FieldReader reader) =>
        new(reader.ReadBool() ? reader.ReadName() : null, reader.ReadName(), reader.ReadBool(), reader.ReadText());

    private static PlannedMerge ReadMerge(ulong id, ref FieldReader reader) => new(
        new MergeId(id), reader.ReadGroup(), reader.ReadGroup(), reader.ReadVarint(), reader.ReadBool(),
        reader.ReadText(), (MergePhase)reader.ReadByte(max: (byte)MergePhase.Abandoned), reader.ReadText());

    private static ByteBuffer Begin()
    {
        var value = new ByteBuffer();
        value.Byte(Version);
        return value;
    }

    private static WriteOperation Row(string key, ByteBuffer value) => new(Key(key), value.ToArray());

    private static byte[] Key(string text) => Encoding.UTF8.GetBytes(text);

    private static string Number(ulong number) => number.ToString("x16", CultureInfo.InvariantCulture);

    private static string Number(GroupId group) => group.Value.ToString("x8", CultureInfo.InvariantCulture);
}

/// <summary>All rows of the meta group.</summary>
internal sealed class MetaState
{
    public SortedDictionary<NodeName, NodeRow> Nodes { get; } = [];

    public SortedDictionary<GroupId, GroupDescriptor> Groups { get; } = [];

    public SortedDictionary<GroupId, PlannedMove> Moves { get; } = [];

    /// <summary>The unfinished merges, by id.</summary>
    public SortedDictionary<MergeId, PlannedMerge> Merges { get; } = [];

    /// <summary>For each group that was merged away, the group that took it over.</summary>
    public SortedDictionary<GroupId, GroupId> Merged { get; } = [];

    /// <summary>The next merge id. It is higher than every id used so far.</summary>
    public ulong NextMerge { get; set; } = 1;

    /// <summary>Maps the new group of each ordered split to its parent.</summary>
    public SortedDictionary<GroupId, GroupId> Splits { get; } = [];

    /// <summary>The groups that the controller has split off by itself.</summary>
    public SortedDictionary<GroupId, Boundary> Boundaries { get; } = [];

    /// <summary>The next group id. It is higher than every id used so far.</summary>
    public uint NextGroup { get; set; }

    public bool IsBalanceOn { get; set; } = true;

    /// <summary>See <see cref="FeatureLevel"/>.</summary>
    public int Level { get; set; }

    public HoldRow? Hold { get; set; }
}
