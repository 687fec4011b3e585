using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The names that the ids of one class have had in JSON, oldest first.</summary>
/// <param name="Class">The class's alias, or else its full name. It is in the row's key.</param>
internal sealed record ClassRow(string Class, (int Id, string Name)[] Names)
{
    /// <summary>The id of a class's own full names. A build from before a rename finds the new name by it.</summary>
    public const int OwnName = int.MinValue;

    /// <summary>What the class may have been called before it got its alias. Not stored.</summary>
    public string[] OtherClasses { get; init; } = [];

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static ClassRow Decode(string name, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => new(name,
        RowFormat.Read(key, row, reader => reader.ReadList(one => (one.ReadInt32(), one.ReadString()))));

    public byte[] Encode() => RowFormat.Write(writer => writer.WriteList(Names, member =>
    {
        writer.Write(member.Id);
        writer.Write(member.Name);
    }));

    /// <summary>Invariant: names are only ever added, so silos of different builds agree on the row.</summary>
    public ClassRow With(ClassRow other) => this with { Names = [.. Names.Union(other.Names)] };
}
