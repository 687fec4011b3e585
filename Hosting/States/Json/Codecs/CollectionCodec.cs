namespace Orleans.Raft.States;

/// <summary>What the codecs of lists and dictionaries have in common.</summary>
/// <param name="named">The public class, which for a frozen collection is its base class.</param>
/// <param name="build">Makes a collection from its items and its comparer. Null if items can be added to it.</param>
internal abstract class CollectionCodec<T>(
    Type type, Type named, StateCodecs codecs, Func<List<T>, object?, object>? build)
    : Codec(type, codecs)
{
    /// <summary>Stands for the type's default comparer, where the member's initial value has another.</summary>
    private const string DefaultComparer = "default";

    private readonly bool _isFramework =
        named.IsArray || named.Namespace?.StartsWith("System.", StringComparison.Ordinal) == true;
    private readonly Type[] _arguments = named.IsArray ? [typeof(T)] : named.GenericTypeArguments;

    /// <summary>Whether the application's collection has more than its items.</summary>
    private readonly bool _hasMembers = MemberIds.FieldsOf(type).Any(field =>
        MemberIds.IsOwn(field.DeclaringType!) && (field.IsPublic || field.Name != MemberIds.NameOf(field)));

    protected bool Grows => build is null;

    protected override Type NamedType => named;

    /// <summary>A collection of .NET needs no permission if the member's type names its items.</summary>
    public override bool CanStandFor(Codec declared) =>
        base.CanStandFor(declared)
        || (_isFramework && _arguments is not [] && _arguments.SequenceEqual(declared.Type.GenericTypeArguments));

    /// <summary>Keeps the comparer unless the member's initial value has it, and the keys if they are given.</summary>
    protected void KeepKeys(StateWriter writer, object collection, Array? keys, int offset)
    {
        if (writer.IsComputed) return;
        writer.IsInDoubt |= !_isFramework && (_hasMembers || Comparers.OwnOf(collection) is not null);
        object? comparer = _isFramework ? Comparers.OwnOf(collection) : null;
        if (_isFramework && Grows && writer.IsAtMember && writer.Member!.Parameter < 0 && !writer.IsReadLater(collection)
            && writer.Member.InitialComparer.Value is { } initial)
            comparer = comparer is null ? DefaultComparer : IsLike(initial, comparer) ? null : comparer;
        if (comparer is null && keys is null) return;
        writer.IsInDoubt |= keys is object[] && Codecs.ExactCopyOf(keys) is null;
        writer.Keep(ExactKind.Keys, Codecs.Binary.TryWrite(new[] { comparer, keys }, out _), offset);

        static bool IsLike(object? initial, object own) =>
            own.Equals(initial) || (own is not StringComparer && own.GetType() == initial?.GetType());
    }

    protected (object? Comparer, Array? Keys) KeysOf(StateReader reader, ValueHead head) =>
        head.Exact is { Kind: ExactKind.Keys } exact
        && reader.ValueOf(exact, this) is object?[] and [var comparer, var keys]
            ? (comparer, keys as Array)
            : default;

    /// <summary>Returns the collection that takes the items.</summary>
    protected ICollection<T> Begin(StateReader reader, ValueHead head, object? existing, object? comparer)
    {
        if (!Grows) return new List<T>();
        // A set may have become a list, which has no comparer.
        if (comparer is not (null or DefaultComparer) && Type.GetConstructor([comparer.GetType()]) is null)
            comparer = null;
        var items = (ICollection<T>)(comparer is not (null or DefaultComparer) ? Activator.CreateInstance(Type, comparer)!
            : comparer is null && existing is ICollection<T> ? existing
            : Activator.CreateInstance(Type)!);
        if (items.Count > 0) items.Clear();
        reader.AddCollection(head, items);
        return items;
    }

    protected object End(StateReader reader, ValueHead head, ICollection<T> items, object? comparer)
    {
        if (Grows) return items;
        object built = build!((List<T>)items, comparer);
        reader.AddCollection(head, built);
        return built;
    }
}
