using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>A stream's id. Its parts are bytes, each held as one character, and need not be valid UTF-8.</summary>
internal readonly record struct StreamName(string Namespace, string Key)
{
    /// <summary>Stands for the stream in keys, and chooses its queue. Invariant: this mapping never changes.</summary>
    public Guid Hash =>
        new(SHA256.HashData(Encoding.Latin1.GetBytes($"{Namespace.Length}/{Namespace}{Key}")).AsSpan(..16));

    public static StreamName Read(BinaryReader reader) => new(reader.ReadString(), reader.ReadString());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Namespace);
        writer.Write(Key);
    }

    public override string ToString() => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes($"{Namespace}/{Key}"));
}

/// <summary>A place in a queue: the row, and the index of an event in that row.</summary>
internal readonly record struct EventPosition(long Sequence, int Index = 0)
{
    public bool IsBefore(EventPosition other) =>
        Sequence < other.Sequence || (Sequence == other.Sequence && Index < other.Index);

    public static EventPosition Earlier(EventPosition? one, EventPosition other) =>
        one is { } given && given.IsBefore(other) ? given : other;

    public static EventPosition Read(BinaryReader reader) =>
        new(reader.ReadNumber(), (int)reader.ReadNumber() & int.MaxValue);

    public void Write(BinaryWriter writer)
    {
        writer.WriteNumber(Sequence);
        writer.WriteNumber(Index);
    }
}
