using System.Reflection;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>The rows of a backup or a store that are needed to read one service's states. The chunks of large values
/// wait on disk.</summary>
internal sealed class SharedRows(string serviceId) : IDisposable
{
    private readonly string _classes = ProviderKeys.Prefix("classes", serviceId);
    private readonly string _types = TypeRow.PrefixOf(serviceId);
    private readonly string _builds = TypeHistory.PrefixOf(serviceId);
    private readonly string _streams = ProviderKeys.Prefix("streams", serviceId);
    private readonly Dictionary<string, TypeRow> _typeRows = [];
    private readonly Dictionary<string, TypeHistory> _histories = [];
    private readonly Dictionary<string, string> _notes = [];
    private readonly SortedSet<string> _services = new(StringComparer.Ordinal);
    private ChunkFile? _chunks;

    /// <summary>As a part of a key.</summary>
    public string Service { get; } = ProviderKeys.Part(serviceId);

    /// <summary>The rows with the names of members, by their keys.</summary>
    public Dictionary<string, byte[]> Classes { get; } = [];

    /// <summary>Whether rows with the keys of 0.2.0 are strays.</summary>
    public bool HasMovedKeys { get; private set; }

    /// <summary>Whether a row of the service's streams was among those taken.</summary>
    public bool HasStreams { get; private set; }

    /// <summary>The aliases or full names of the types that rows describe, each with a format that may store it.
    /// </summary>
    public IEnumerable<(StoredFormat Format, string Type)> DescribedTypes =>
        Classes.Keys.Concat(_typeRows.Keys).Concat(_histories.Keys)
            .Select(key => (Format: FormatOf(key), Row: ProviderKeys.TextOf(key[(key.LastIndexOf('/') + 1)..])))
            .Where(described => described.Row is not null)
            // Only the rows of a type's parts have parentheses.
            .Select(described => (described.Format, described.Row!.Split('(')[0]))
            .Distinct();

    public void Take(string key, ReadOnlyMemory<byte> value)
    {
        if (key.StartsWith(ChunkSet.ChunkPrefix, StringComparison.Ordinal)) (_chunks ??= new()).Add(key, value.Span);
        else if (key.StartsWith(_classes, StringComparison.Ordinal)) Classes[key] = value.ToArray();
        else if (key.StartsWith(_types, StringComparison.Ordinal))
            _typeRows[key] = TypeRow.Decode(key[_types.Length..], ProviderKeys.Encode(key), value);
        else if (key.StartsWith(_builds, StringComparison.Ordinal))
            _histories[key] = TypeHistory.Decode(ProviderKeys.Encode(key), value);
        else if (key.StartsWith(_streams, StringComparison.Ordinal)) HasStreams = true;
        else if (key == StateLayout.Root + Service) HasMovedKeys = value.Span is [(byte)LayoutStage.Moved];
        else if (key.Split('/', 4) is [_, "grains" or "state" or "transactional" or "events", var service, var rest])
        {
            _services.Add(service);
            if (key.StartsWith(StateKind.Root, StringComparison.Ordinal)
                && rest.EndsWith("/class", StringComparison.Ordinal)
                && rest.AsSpan().Count('/') == 3)
                _notes[key] = RowFormat.Read(ProviderKeys.Encode(key), value, reader => reader.ReadString());
        }
    }

    /// <summary>With a wrong service id, nothing would be checked, and the build would pass.</summary>
    public void RequireOwnService()
    {
        if (_services.Count == 0 || _services.Contains(Service)) return;
        throw new InvalidOperationException($"The backup has no states of the service '{serviceId}', but of "
            + $"'{string.Join("', '", _services)}'. Give this program the ServiceId of the cluster.");
    }

    /// <summary>The name that a silo has noted for the class of a kind that no grain class declares.</summary>
    public string? NoteOf(StateKind kind) => _notes.GetValueOrDefault(ProviderKeys.Describe(kind.ClassKey));

    /// <summary>The names that have had an id in the class, or in one of its base classes.</summary>
    public HashSet<string> NamesWithIds(Type type) =>
    [
        .. from level in MemberIds.Levels(type)
           from name in level.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias)
               .Append(MemberIds.DefinitionOf(level).FullName!)
           from suffix in (string[])["", ClassRow.Parameters]
           from member in IdsOf([name + suffix])
           select member.Name,
    ];

    /// <summary>The ids and names in the <see cref="ClassRow"/>s of these classes, oldest first.</summary>
    public (int Id, string Name)[] IdsOf(string[] classes) =>
    [
        .. from name in classes
           let key = _classes + ProviderKeys.Part(name)
           where Classes.ContainsKey(key)
           from member in ClassRow.Decode(name, ProviderKeys.Encode(key), Classes[key]).Names
           select member,
    ];

    /// <returns>Null if the backup has none, as those of 0.6.0 and earlier do not.</returns>
    public TypeRow? TypeRowOf(string type) => _typeRows.GetValueOrDefault(_types + ProviderKeys.Part(type));

    /// <returns>Null if no build has stored one, as those on 0.7.0 and earlier do not.</returns>
    public TypeHistory? HistoryOf((StoredFormat Format, string Row) key) =>
        _histories.GetValueOrDefault(_builds + TypeHistory.PathOf(key));

    /// <returns>Null for a record that is cleared.</returns>
    /// <exception cref="InvalidDataException">The row has an unknown format, or a chunk is missing.</exception>
    public ReadOnlyMemory<byte>? ValueOf(string key, ReadOnlyMemory<byte> row)
    {
        var head = RecordHead.Decode(ProviderKeys.Encode(key), row);
        if (head.Chunks is not { } chunks) return head.Value;
        byte[] value = new byte[chunks.ValueBytes];
        for (int i = 0; i < chunks.Count; i++)
        {
            if (_chunks?.TryRead(ProviderKeys.Describe(chunks.KeyOf(i)), value.AsSpan(chunks.RangeOf(i))) != true)
                throw new InvalidDataException($"The backup lacks a part of the value of '{key}'.");
        }
        return value;
    }

    public void Dispose() => _chunks?.Dispose();

    private StoredFormat FormatOf(string key) => Enum.GetValues<StoredFormat>()
        .LastOrDefault(format => key.StartsWith(_builds + TypeHistory.FolderOf(format), StringComparison.Ordinal));
}
