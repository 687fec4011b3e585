using System.Collections.Immutable;
using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>A list, array, set, queue or stack is <c>{"$type":NAME,"$values":[...]}</c>.</summary>
internal sealed class ListCodec<T>(Type type, Type named, StateCodecs codecs, Func<List<T>, object?, object>? build)
    : CollectionCodec<T>(type, named, codecs, build)
{
    private readonly bool _isMutable =
        type.Namespace is not ("System.Collections.Immutable" or "System.Collections.Frozen")
        && type != typeof(System.Collections.ObjectModel.ReadOnlyCollection<T>);

    public Func<object, IEnumerable<T>> ItemsOf { get; init; } = list => (IEnumerable<T>)list;

    public override bool IgnoresOtherMembers => true;

    private Codec Item => field ??= Codecs.Of(typeof(T));

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (value is ImmutableArray<T> { IsDefault: true })
        {
            OpaqueCodec.WriteUnreadable(writer, value, declared, "It is not initialized.");
            return;
        }
        int offset = writer.Output.Length;
        bool isTracked = _isMutable && writer.Tracks(value);
        bool isFirst = isTracked && writer.Lists.TryAdd(value, new(offset, IsOpen: true));
        if (isTracked && !isFirst && !WriteAgain(writer, value)) return;
        if (isFirst || !isTracked) KeepKeys(writer, value, keys: null, offset);
        JsonOutput output = writer.Output;
        output.Add("{\"$type\":"u8);
        output.Add(Name.Quoted);
        output.Add(",\"$values\":["u8);
        int start = output.Length;
        foreach (T item in ItemsOf(value))
        {
            if (output.Length > start) output.Add(',');
            writer.Write(item, Item);
        }
        output.Add("]}"u8);
        if (isFirst) writer.Lists[value] = new(offset, IsOpen: false);
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing)
    {
        if (json.TokenType != JsonTokenType.PropertyName || !json.ValueSpan.SequenceEqual("$values"u8) || !json.Read()
            || json.TokenType != JsonTokenType.StartArray) return null;
        object? comparer = KeysOf(reader, head).Comparer;
        ICollection<T> items = Begin(reader, head, existing, comparer);
        int count = 0;
        for (; json.Read() && json.TokenType != JsonTokenType.EndArray; count++)
            items.Add(reader.ReadItem<T>(ref json, Item));
        object read = End(reader, head, items, comparer);
        if (head.HadOtherType && read is ISet<T> set && set.Count < count) reader.ShortenedSet = Type;
        return read;
    }

    /// <summary>Handles a list that has occurred before.</summary>
    /// <returns>Whether its items are to be written again.</returns>
    private bool WriteAgain(StateWriter writer, object list)
    {
        WrittenList first = writer.Lists[list];
        if (first.IsOpen && !Grows) throw writer.Refuse(list, "It contains itself.");
        writer.KeepSame(first, writer.Output.Length);
        if (first.IsOpen) writer.Output.Add("{\"$type\":\"$same\"}"u8);
        return !first.IsOpen;
    }
}
