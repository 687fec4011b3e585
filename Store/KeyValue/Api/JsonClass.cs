using System.Collections;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Decides how each member of a class or struct reads back, and changes the type's contract accordingly.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal sealed class JsonClass
{
    private readonly JsonTypeInfo _contract;
    private readonly Member[] _members;

    /// <summary>The fields that hold data, but stand behind no member.</summary>
    private readonly List<FieldInfo> _hidden;

    public JsonClass(JsonTypeInfo contract)
    {
        _contract = contract;
        _hidden = [.. JsonFields.All(contract.Type).Where(field => !field.IsPublic && HoldsData(field))];
        RemoveDelegateFields();
        WidenViews();
        _members = [.. contract.Properties.Where(json => json.AttributeProvider is MemberInfo)
            .Select(json => new Member(json, (MemberInfo)json.AttributeProvider!, HasUsableConstructor(contract)))];
        // A field belongs to one member. Other getters that return it are computed.
        HashSet<FieldInfo> taken = [.. JsonFields.All(contract.Type).Where(field => field.IsPublic)];
        foreach (Member member in _members.OrderBy(member => member.Setter is null && !member.IsRead))
        {
            if (JsonFields.Behind(member.Info, contract.Type) is not { } field) continue;
            if (taken.Add(field) || member.Info is FieldInfo) member.Field = field;
            _hidden.Remove(field);
        }
        _members = [.. _members.Where(member => !member.IsIgnored)];
        foreach (Member member in _members.Where(member => !member.IsRead)) member.AddedSetter = FindSetter(member);
    }

    /// <summary>Whether the type has data that none of its members shows.</summary>
    public bool IsOpaque => _hidden.Exists(hidden => JsonFields.IsOfDotNet(hidden.DeclaringType!))
        || (_hidden.Count > 0 && (_contract.Properties.Count == 0
            || _contract.Type.GetProperties().Any(property => property.GetIndexParameters().Length > 0)));

    /// <summary>The name of a member that hides a member of a base class, whose data JSON then lacks.</summary>
    public string? Hiding => Array.Find(_members,
        member => member.Field is { } own && _hidden.Exists(hidden => hidden.Name == own.Name))?.Info.Name;

    /// <summary>A computed getter counts only if it can show a private field.</summary>
    public IEnumerable<JsonShape.Member> Compared => _members
        .Where(member => member.Json.Get is not null)
        .Where(member => !member.IsComputed || _hidden.Count > 0)
        .Select(member => new JsonShape.Member(member.Info, !member.IsRead && member.AddedSetter is null)
        {
            ConvertedAs = member.Json.CustomConverter is null ? null : member.Json.Name,
            IsExtensionData = member.Json.IsExtensionData,
        });

    public static bool CanCreate(JsonTypeInfo contract) =>
        HasUsableConstructor(contract) || EmptyConstructor(contract.Type) is not null;

    /// <summary>Lets the serializer create the type, and set the members that have no public setter.</summary>
    public void CompleteReading()
    {
        if (!HasUsableConstructor(_contract) && EmptyConstructor(_contract.Type) is { } constructor)
            _contract.CreateObject = () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, null, null, null);
        foreach (Member member in _members)
        {
            // Up to 0.6.0, fields beside properties were not stored.
            if (member.Info is FieldInfo field && !field.IsDefined(typeof(JsonRequiredAttribute)))
                member.Json.IsRequired = false;
            if (member.AddedSetter is { } added) member.Json.Set = added;
            if (member is { Field: { } behind, Json.Set: { } set } && JsonCollection.MayHaveComparer(behind.FieldType))
            {
                member.Json.Set = (owner, read) =>
                    set(owner, JsonCollection.WithComparerOf(behind.GetValue(owner), read));
            }
        }
    }

    private static bool HoldsData(FieldInfo field) => !field.FieldType.IsAssignableTo(typeof(Delegate))
        && field.FieldType != typeof(Lock);

    private static bool HasUsableConstructor(JsonTypeInfo contract) => contract.CreateObject is not null
        || (!contract.Type.IsAbstract && contract.ConstructorAttributeProvider is ConstructorInfo constructor
            && constructor.GetParameters().All(parameter =>
                contract.Properties.Any(member => member.AssociatedParameter?.Position == parameter.Position)));

    private static ConstructorInfo? EmptyConstructor(Type type) =>
        type.IsAbstract ? null : type.GetConstructor(JsonFields.Declared, Type.EmptyTypes);

    private Action<object, object?>? FindSetter(Member member)
    {
        Type type = member.Json.PropertyType;
        if (member is { Setter: null, Field: null } && _hidden.Count == 0) return null;
        // An object such as a comparer is left as the constructor made it, and so is a lock.
        if (member.Json.CustomConverter is null && !JsonContracts.CanCreate(type)) return null;
        if (member.Setter is { } setter)
            return (owner, read) => setter.Invoke(owner, BindingFlags.DoNotWrapExceptions, null, [read], null);
        if (type == typeof(object)) return null;
        if (member.Field is { } field) return (owner, read) => SetField(owner, field, read);
        if (CollectionBehind(member.Info, type) is not { } named) return null;
        // A field that is null is a cache, unless callers add to it, as with `Items => _items ??= []`.
        bool isMutable = !type.IsArray && JsonCollection.CanFill(type, type);
        return (owner, read) =>
        {
            if (named.GetValue(owner) is not null || isMutable) SetField(owner, named, read);
        };
    }

    /// <summary>The hidden collection that a getter of its name shows, as <c>Items => _items.AsReadOnly()</c> does.
    /// </summary>
    private FieldInfo? CollectionBehind(MemberInfo getter, Type type) => _hidden.Find(field =>
        JsonFields.IsNamedAfter(field, getter) && JsonCollection.CanFill(field.FieldType, type));

    /// <summary>A callback in a public field is no data, and the serializer cannot write it.</summary>
    private void RemoveDelegateFields()
    {
        foreach (JsonPropertyInfo json in _contract.Properties.ToArray())
        {
            if (json is { AttributeProvider: FieldInfo field, CustomConverter: null, AssociatedParameter: null }
                && !HoldsData(field)) _contract.Properties.Remove(json);
        }
    }

    /// <summary>
    /// The serializer cannot read a ReadOnlyCollection, so it gets such a getter as a read-only list.
    /// </summary>
    private void WidenViews()
    {
        foreach ((int index, JsonPropertyInfo view) in _contract.Properties.ToArray().Index())
        {
            if (view is not { AttributeProvider: PropertyInfo { CanWrite: false } getter, AssociatedParameter: null }
                || view.PropertyType.Name != typeof(ReadOnlyCollection<>).Name || view.CustomConverter is not null
                || getter.IsDefined(typeof(JsonIgnoreAttribute)) || CollectionBehind(getter, view.PropertyType) is null
                || JsonFields.Behind(getter, _contract.Type) is not null) continue;
            JsonPropertyInfo list = _contract.CreateJsonPropertyInfo(
                typeof(IReadOnlyList<>).MakeGenericType(view.PropertyType.GenericTypeArguments), view.Name);
            (list.Get, list.Order, list.AttributeProvider) = (view.Get, view.Order, getter);
            list.NumberHandling = view.NumberHandling;
            _contract.Properties[index] = list;
        }
    }

    private void SetField(object owner, FieldInfo field, object? read)
    {
        object? initial = field.GetValue(owner);
        if (initial is IEnumerable items and not string && !initial.GetType().IsValueType)
        {
            // Filling keeps the class's other references to the collection. But initial items may be in a static
            // collection that all objects share, so such a collection is replaced, unless another field holds it too.
            bool isOwn = !items.Cast<object>().Any()
                || _hidden.Exists(other => other != field && other.GetValue(owner) == initial);
            if (isOwn && JsonCollection.TryFill(initial, read)) return;
            // Replacing a view would detach it from the hidden collection that it shows.
            if (_hidden.Count > 0 && JsonCollection.IsView(initial)) return;
        }
        read = JsonCollection.ConvertTo(field.FieldType, initial, read);
        field.SetValue(owner, JsonCollection.WithComparerOf(initial, read));
    }

    /// <param name="isConstructed">Whether the serializer calls the constructor that it has chosen.</param>
    private sealed class Member(JsonPropertyInfo json, MemberInfo info, bool isConstructed)
    {
        public JsonPropertyInfo Json => json;

        public MemberInfo Info => info;

        public MethodInfo? Setter => (info as PropertyInfo)?.SetMethod;

        public FieldInfo? Field { get; set; }

        /// <summary>Whether System.Text.Json reads this member without our help.</summary>
        public bool IsRead { get; } = json.Set is not null || (json.AssociatedParameter is not null && isConstructed);

        public Action<object, object?>? AddedSetter { get; set; }

        public bool IsComputed => !IsRead && AddedSetter is null && Field is null && Setter is null;

        public bool IsIgnored => info.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
            is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting;
    }
}
