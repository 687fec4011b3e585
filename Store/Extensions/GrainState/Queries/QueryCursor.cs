using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>How far a query has come in its search for the states that its pages may have missed.</summary>
/// <param name="Index">The id of the index that <paramref name="Since"/> belongs to.</param>
/// <param name="Kinds">How many kinds of states that index covered.</param>
/// <param name="Since">From when the changes of the entries are not known yet; null if that was not noted.</param>
internal sealed record QueryCursor(long Index, int Kinds, WatchToken? Since)
{
    /// <summary>How often the search has begun to read all entries again.</summary>
    public int Rereads { get; init; }

    /// <summary>The place that the latest such reading has reached.</summary>
    public byte[] After { get; init; } = [];

    public static QueryCursor Of(StoredIndex index, WatchToken? since) => new(index.Id, index.Kinds.Length, since);

    /// <exception cref="InvalidDataException">The bytes are not a cursor.</exception>
    public static QueryCursor Decode(byte[] bytes) => RowFormat.Read("a query's cursor"u8.ToArray(), bytes, reader =>
        new QueryCursor(reader.ReadNumber(), reader.ReadInt32(), reader.ReadRun() is [_, ..] since ? new(since) : null)
        {
            Rereads = reader.ReadInt32(),
            After = reader.ReadRun(),
        });

    public bool Fits(StoredIndex index) => Since is not null && (Index, Kinds) == (index.Id, index.Kinds.Length);

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteNumber(Index);
        writer.Write(Kinds);
        writer.WriteRun(Since is null ? [] : Since.Content);
        writer.Write(Rereads);
        writer.WriteRun(After);
    });
}
