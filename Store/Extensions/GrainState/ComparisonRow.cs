namespace Orleans.Raft.Extensions;

/// <summary>How far one build has compared an index with its own function.</summary>
/// <param name="Repairs">Whether the index was built for this build. A difference is then repaired in place, so that a
/// function that gives other values at each call causes no endless rebuilds.</param>
internal sealed record ComparisonRow(long Index, string Build, bool Repairs)
{
    /// <summary>The key of the last state that was compared; empty at the start.</summary>
    public byte[] After { get; init; } = [];

    public bool IsDone { get; init; }

    public static byte[] KeyOf(string service, IndexShape shape) => ProviderKeys.Encode(
        $"{ProviderKeys.Root}indexes/{service}/compared/{ProviderKeys.Part(shape.Class)}/"
        + $"{ProviderKeys.Part(shape.Name)}/{(shape.IsUnique ? "unique" : "plain")}");

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static ComparisonRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        reader => new ComparisonRow(reader.ReadNumber(), reader.ReadString(), reader.ReadBoolean())
        {
            After = reader.ReadRun(),
            IsDone = reader.ReadBoolean(),
        });

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteNumber(Index);
        writer.Write(Build);
        writer.Write(Repairs);
        writer.WriteRun(After);
        writer.Write(IsDone);
    });
}
