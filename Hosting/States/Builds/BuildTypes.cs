namespace Orleans.Raft.States;

/// <summary>The types that some states, events or journals of this build can hold, in all their formats.</summary>
internal sealed class BuildTypes
{
    private readonly Dictionary<StoredFormat, DeclaredTypes> _byFormat;

    /// <param name="marked">The classes that a member of a base type may hold.</param>
    /// <param name="stored">Names further types, such as those of events and of generic grains. Null for none.</param>
    /// <param name="hasStreams">Whether the store has streams, whose events may have any described type.</param>
    public BuildTypes(StateCodecs codecs, Type[] marked, IEnumerable<StoredRoot> roots, SharedRows? stored = null,
        bool hasStreams = false)
    {
        _byFormat = Enum.GetValues<StoredFormat>()
            .ToDictionary(format => format, format => new DeclaredTypes(codecs, marked, format));
        foreach (StoredRoot root in roots)
        {
            _byFormat[root.Format].Add(root.Type);
            if (!root.ErasesUnknown) continue;
            var rewritten = new DeclaredTypes(codecs, marked, root.Format);
            rewritten.Add(root.Type);
            ErasingClasses.UnionWith(rewritten.Classes.Select(owner => (root.Format, owner.CreatedType)));
        }
        (StoredFormat Format, Type Type)[] described =
        [
            .. from row in stored?.DescribedTypes ?? []
               let type = codecs.Json.Aliases.GetValueOrDefault(row.Type) ?? codecs.Resolve(row.Type)
               where type is not null
               // A class may show that only the names of an enum are stored.
               orderby type.IsEnum
               select (row.Format, type),
        ];
        if (hasStreams && stored is not null)
        {
            IEnumerable<Type> classes = described.Select(one => one.Type).Intersect(marked);
            AddEarlierEvents(classes, stored, new DeclaredTypes(codecs, marked, StoredFormat.Binary));
        }
        foreach ((StoredFormat format, Type type) in described) _byFormat[format].AddUndeclared(type);

        // A type without a history in the default JSON would count as one that 0.7.0 has stored.
        foreach (DeclaredTypes other in _byFormat.Values.Where(types => types.Format != StoredFormat.Json))
        {
            var json = new DeclaredTypes(codecs, marked, StoredFormat.Json);
            foreach (Type type in other.Classes.Select(owner => owner.CreatedType).Concat(other.Enums))
                json.AddUndeclared(type);
            UnusedShapes.AddRange(json.FindShapes().SelectMany(parts => parts)
                .Where(shape => shape.Members is not [] && shape.Part != ShapePart.Layout));
        }
        Shapes = [.. _byFormat.Values.SelectMany(types => types.FindShapes())];
    }

    /// <inheritdoc cref="DeclaredTypes.FindShapes"/>
    public TypeShape[][] Shapes { get; }

    /// <summary>The shapes in the default JSON of the types that other formats store.</summary>
    public List<TypeShape> UnusedShapes { get; } = [];

    /// <summary>The classes whose writes erase the members that this build lacks.</summary>
    public HashSet<(StoredFormat, Type)> ErasingClasses { get; } = [];

    /// <summary>The types that the stream events of 0.8.0 may hold, until they have histories in the binary format.
    /// </summary>
    public HashSet<Type> EarlierEvents { get; } = [];

    /// <summary>Each type of a shape, with its format.</summary>
    public IEnumerable<(StoredFormat Format, Type Type)> Types =>
        Shapes.SelectMany(parts => parts).Select(shape => (shape.Format, shape.Type)).Distinct();

    public IEnumerable<Type> SubclassesOf(TypeShape shape) => _byFormat[shape.Format].SubclassesOf(shape.Type);

    /// <inheritdoc cref="DeclaredTypes.Describe"/>
    public void Describe()
    {
        foreach (DeclaredTypes types in _byFormat.Values) types.Describe();
    }

    /// <summary>Whether a class may have values, and no release after 0.8.0 has recorded it.</summary>
    private static bool IsFromEarlierRelease(Type type, SharedRows stored)
    {
        TypeHistory[] histories = [.. HistoriesOf(ShapePart.Members), .. HistoriesOf(ShapePart.Parameters)];
        bool hasValues = histories is [] || Array.Exists(histories, history => history.HasValues);
        return hasValues && !HistoriesOf(ShapePart.Layout).Any();

        IEnumerable<TypeHistory> HistoriesOf(ShapePart part) =>
            TypeShape.RowsOf(type, part).Select(row => stored.HistoryOf((StoredFormat.Json, row)))
                .OfType<TypeHistory>();
    }

    /// <summary>0.8.0 has described the class of an event like that of a state. So each of its classes that no grain
    /// declares may be that of an event.</summary>
    private void AddEarlierEvents(IEnumerable<Type> described, SharedRows stored, DeclaredTypes events)
    {
        Type[] declared = [.. _byFormat.Values.SelectMany(types => types.Classes)
            .SelectMany(owner => MemberIds.Levels(owner.CreatedType))];
        foreach (Type type in described.Except(declared).Where(type => IsFromEarlierRelease(type, stored)))
        {
            events.AddUndeclared(type);
            _byFormat[StoredFormat.Binary].AddUndeclared(type);
        }
        EarlierEvents.UnionWith(events.FindShapes().SelectMany(parts => parts).Select(shape => shape.Type));
    }
}
