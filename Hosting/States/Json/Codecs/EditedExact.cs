using System.Text.Json;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Carries each entry of an edited state's <c>$exact</c> to the value that it belongs to, or refuses the edit.
/// An entry goes only with its value, or if the edit removes the entry itself.</summary>
internal sealed class EditedExact
{
    private readonly StateCodecs _codecs;
    private readonly Text _before, _edited;

    /// <summary>What each value of the stored state has become.</summary>
    private readonly Dictionary<StoredValue, StoredValue> _successors = [];

    private EditedExact(StateCodecs codecs, Text before, Text edited)
    {
        (_codecs, _before, _edited) = (codecs, before, edited);
        Align(before.Root, edited.Root);
    }

    /// <param name="stored">The state that the edit replaces; empty if that is no JSON.</param>
    /// <exception cref="KeyValueArgumentException">The edit would change a value that it does not show.</exception>
    public static ReadOnlyMemory<byte> Carry(
        StateCodecs codecs, ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> edited)
    {
        (Text text, Text? before) = (new(edited), stored.IsEmpty ? null : new(stored));
        foreach (StoredValue value in text.Values)
        {
            if (value is { Name: "$ref", Text: { } id } && before?.ById.Contains(id) == true && !text.ById.Contains(id))
                throw Refuse(
                    text.Paths[value.Start], "refers to an object that the edit has removed", "Put the object there");
        }
        if (text.Entries is []) return edited;
        // A state that nobody has edited may be an earlier version, or another grain's.
        if (before is null || text.Entries.Except(before.Entries).Any() || text.IsAsWritten) before = text;
        return ExactValues.Replace(edited, new EditedExact(codecs, before, text).CarryAll());
    }

    /// <summary>Renews the checksums after a change that has moved no value.</summary>
    public static ReadOnlyMemory<byte> Renew(ReadOnlyMemory<byte> before, byte[] after)
    {
        if (ExactValues.EntriesOf(after) is []) return after;
        (Text old, Text text) = (new(before), new(after));
        return ExactValues.Replace(after,
            from entry in text.Entries
            let position = old.ByPath[entry.Path].ToList().IndexOf(old.Find(entry)!)
            select entry with { Checksum = SumOf(text.ByPath[entry.Path].ElementAt(position)) });
    }

    private static KeyValueArgumentException Refuse(string path, string problem, string advice =
        "Edit it in a smaller step, or remove its entry from '$exact' to store only what the JSON shows") =>
        new("BadArgument", $"The value at '{(path == "" ? "/" : path)}' {problem}, so nothing was written. {advice}.");

    private static uint SumOf(StoredValue value) => ExactChecksums.Of(value.Bytes);

    /// <summary>The checksum without the ids of objects.</summary>
    private static uint LookOf(StoredValue value) => ExactChecksums.Of(value.Bytes, countsIds: false);

    private static IEnumerable<string?> NamesOf(StoredValue dictionary) => dictionary.Parts.Select(part => part.Name);

    private List<ExactEntry> CarryAll()
    {
        (List<ExactEntry> carried, HashSet<StoredValue> had, HashSet<StoredValue> has) = ([], [], []);
        List<(string Path, uint Look)> suspects = [];
        foreach (ExactEntry entry in _edited.Entries.Where(entry => !entry.IsUnused))
        {
            // An entry that did not fit the stored state had no effect there.
            if (_before.Find(entry) is not { } old)
            {
                if (_before == _edited) throw Refuse(entry.Path, "does not fit its entry in '$exact'");
                continue;
            }
            if (_before == _edited && !_edited.Fits(entry))
                throw Refuse(entry.Path, $"is the same list as '{entry.Data}' by '$exact', but has other items");
            StoredValue? now = _successors.GetValueOrDefault(old);
            if (now is not null) carried.Add(Carry(entry, old, now));
            had.Add(old);
            if (now is not null) has.Add(now);
            if (now is null || (entry.Kind == ExactKind.Value && !old.IsOneToken))
                suspects.Add((entry.Path, LookOf(old)));
        }
        // A further value that looks like one with an entry was moved or copied, and its JSON does not tell all.
        (ILookup<uint, StoredValue> plainBefore, ILookup<uint, StoredValue> plain) =
            (_before.Values.Except(had).ToLookup(LookOf), _edited.Values.Except(has).ToLookup(LookOf));
        foreach ((string path, uint look) in suspects)
        {
            if (plain[look].Count() > plainBefore[look].Count())
                throw Refuse(
                    path, "has an entry in '$exact', and the edit has copied it, or does not show where it went");
        }
        return carried;
    }

    private ExactEntry Carry(ExactEntry entry, StoredValue old, StoredValue now)
    {
        bool isSame = LookOf(old) == LookOf(now);
        string? data = entry.Kind switch
        {
            ExactKind.Same => isSame && _before.ByPath[entry.Data].FirstOrDefault() is { } first
                && _successors.GetValueOrDefault(first) is { } shared && shared.Start < now.Start
                ? _edited.Paths[shared.Start] : null,
            _ when isSame => entry.Data,
            ExactKind.Keys when NamesOf(old).SequenceEqual(NamesOf(now)) || Read(entry) is object?[] and [_, null] =>
                entry.Data,
            ExactKind.Value when old.IsOneToken && old.Kind == now.Kind => Convert(now, Read(entry)?.GetType()),
            _ => null,
        };
        return data is null
            ? throw Refuse(entry.Path, "has more than its JSON shows, and the edit cannot be applied to that")
            : entry with { Path = _edited.Paths[now.Start], Checksum = SumOf(now), Data = data };
    }

    private object? Read(ExactEntry entry) =>
        ApplicationCode.ResultOf(() => _codecs.Binary.Read(System.Convert.FromBase64String(entry.Data)));

    /// <summary>An edited number or string keeps its type.</summary>
    private string? Convert(StoredValue token, Type? type)
    {
        Utf8JsonReader json = StateReader.Open(token.Bytes);
        return type is not null && _codecs.Of(type).TryReadPlain(ref json, out object? value)
            && _codecs.Binary.TryWrite(value) is { } bytes
            ? System.Convert.ToBase64String(bytes)
            : null;
    }

    /// <summary>An object is known by its <c>$id</c>, a member by its name, and any other item by its text. If the list
    /// has kept its length, a new text in an item's place is that item.</summary>
    private void Align(StoredValue old, StoredValue? now)
    {
        LargeStack.EnsureRoom();
        if (_before != _edited && old["$id"]?.Text is { } id && _before.ById[id].Count() == 1
            && _edited.ById[id].ToArray() is [var same])
            now = same;
        if (now is not null) _successors[old] = now;
        if (old.IsOneToken) return;
        ILookup<object, StoredValue> olds = old.Parts.ToLookup(KeyOf), nows = (now?.Parts ?? []).ToLookup(KeyOf);
        Dictionary<object, int> seen = [];
        foreach ((int index, StoredValue part) in old.Parts.Index())
        {
            object key = KeyOf(part);
            int ordinal = (seen[key] = seen.GetValueOrDefault(key) + 1) - 1;
            StoredValue? inPlace = part.Name is null && now?.Parts.Count == old.Parts.Count ? now.Parts[index] : null;
            Align(part, olds[key].Count() == nows[key].Count() ? nows[key].ElementAt(ordinal)
                : inPlace is not null && SumOf(inPlace) is var sum && (key.Equals(sum) || !olds.Contains(sum))
                    && inPlace["$id"] is null ? inPlace
                : null);
        }

        static object KeyOf(StoredValue part) => part.Name ?? (object)SumOf(part);
    }

    /// <summary>One JSON text, with its values in their order.</summary>
    private sealed class Text
    {
        public Text(ReadOnlyMemory<byte> json)
        {
            (Root, Paths, Entries) =
                (StoredValue.Parse(json), ExactValues.PathsOf(json.Span), ExactValues.EntriesOf(json.Span));
            for (Stack<StoredValue> open = new([Root]); open.TryPop(out StoredValue? value);)
            {
                Values.Add(value);
                foreach (StoredValue part in Enumerable.Reverse(value.Parts))
                    if (value != Root || part.Name != "$exact") open.Push(part);
            }
            ByPath = Values.ToLookup(value => Paths[value.Start]);
            ById = Values.Where(value => value["$id"]?.Text is not null).ToLookup(value => value["$id"]!.Text!);
        }

        public StoredValue Root { get; }

        public List<StoredValue> Values { get; } = [];

        public Dictionary<int, string> Paths { get; }

        public ExactEntry[] Entries { get; }

        public ILookup<string, StoredValue> ByPath { get; }

        public ILookup<string, StoredValue> ById { get; }

        /// <summary>Whether all entries fit, and the objects have the numbers that a write gives them.</summary>
        public bool IsAsWritten => Entries.All(Fits)
            && ById.Select((same, index) => same.Key == $"{index + 1}" && same.Count() == 1).All(fits => fits);

        /// <summary>The checksum of a shared list does not cover its first occurrence, whose items a read takes.
        /// </summary>
        public bool Fits(ExactEntry entry) => Find(entry) is { } value && (entry.Kind != ExactKind.Same
            || (ByPath[entry.Data].FirstOrDefault() is { } first
                && ExactChecksums.Repeats(value.Bytes.ToArray(), first.Bytes.ToArray())));

        public StoredValue? Find(ExactEntry entry) =>
            ByPath[entry.Path].FirstOrDefault(value => SumOf(value) == entry.Checksum);
    }
}
