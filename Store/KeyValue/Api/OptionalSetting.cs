namespace Orleans.Raft.KeyValue;

/// <summary>
/// An init-only option whose default differs from the same value that was set on purpose. For a missing key, the
/// configuration's binder reads the property and sets it to what it got. No initializer can read its object, so a read
/// before the set gives the binder away.
/// </summary>
internal record struct OptionalSetting<T> where T : struct, IEquatable<T>
{
    // A copy of the options refers to the original here, so a `with` expression always sets its value.
    private object? _readOwner;

    /// <summary>Null if the option was not set.</summary>
    public T? Given { get; set; }

    public T Get(object owner, T fallback)
    {
        if (Given is null) _readOwner = owner;
        return Given ?? fallback;
    }

    public void Set(object owner, T value, T fallback)
    {
        if (Given is not null || !ReferenceEquals(_readOwner, owner) || !value.Equals(fallback)) Given = value;
    }

    public readonly bool Equals(OptionalSetting<T> other) => Nullable.Equals(Given, other.Given);

    public override readonly int GetHashCode() => Given.GetHashCode();
}
