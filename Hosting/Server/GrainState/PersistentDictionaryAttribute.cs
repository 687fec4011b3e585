namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Gives a grain's constructor an <see cref="IPersistentDictionary{TKey, TValue}"/>.</summary>
/// <param name="name">Is a part of the entries' keys, so it must not change.</param>
/// <param name="storageName">A grain storage of Orleans.Raft. It only chooses the serializer of the values.</param>
[AttributeUsage(AttributeTargets.Parameter)]
public sealed class PersistentDictionaryAttribute(string name, string storageName = "Default")
    : Attribute, IFacetMetadata
{
    /// <summary>Tells the collections of one grain apart.</summary>
    public string Name { get; } = name;

    /// <summary>The grain storage whose serializer writes the values.</summary>
    public string StorageName { get; } = storageName;
}
