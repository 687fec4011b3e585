using System.Collections;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Decides how each member of a class or struct reads back, and changes the type's contract accordingly. For most types
/// the contract proves that nothing is lost. Only if the type's own code could change or hide data, as a setter with a
/// body can, is each object read back and compared.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal sealed class JsonClass
{
    private readonly JsonTypeInfo _contract;
    private readonly Member[] _members;

    /// <summary>The fields that hold data, but stand behind no member.</summary>
    private readonly List<FieldInfo> _hidden;

    /// <summary>The hidden collections that a read fills, because a getter of their name shows them.</summary>
    private readonly List<FieldInfo> _filled = [];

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
            if (JsonFields.Behind(member.Info) is not { } field) continue;
            if (taken.Add(field) || member.Info is FieldInfo) member.Field = field;
            _hidden.Remove(field);
        }
        _members = [.. _members.Where(member => !member.IsIgnored)];
        foreach (Member member in _members.Where(member => !member.IsRead)) member.AddedSetter = FindSetter(member);
    }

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

    /// <summary>Notices stored data that no setter takes. The contract can then no longer write.</summary>
    public void WatchUnreadMembers()
    {
        foreach (Member member in _members)
        {
            if (member is not { IsRead: false, Json: { Get: not null, Set: null, AssociatedParameter: null } json }
                || json.IsExtensionData || (json.ObjectCreationHandling
                    ?? _contract.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate)
                continue;
            if (!member.IsComputed)
            {
                JsonUnread.Watch(_contract, json, member.Info.Name, static _ => true);
                continue;
            }
            if (_hidden.Count == 0) continue;
            var code = new JsonGetterCode(_contract.Type, member.Info);
            List<FieldInfo> sources = code.FindSources();
            if (!sources.Exists(MayHoldUnreadData)) continue;
            if (!code.DependsOnEnvironment) JsonUnread.Watch(_contract, json, member.Info.Name, static _ => true);
            // A value that may change with the time shows a loss only if none of its fields was set.
            else if (sources.TrueForAll(MayHoldUnreadData))
            {
                JsonUnread.Watch(_contract, json, member.Info.Name,
                    owner => sources.TrueForAll(field => IsDefault(field.GetValue(owner), field.FieldType)));
            }
        }
    }

    /// <summary>Makes the serializer refuse an object that would not read back.</summary>
    public void AddChecks()
    {
        Type type = _contract.Type;
        (string Reason, string? Member)? flaw = FindFlaw();
        Action? requireWhole =
            Array.Exists(_members, member => !member.IsRead && !(member.IsComputed && _hidden.Count == 0))
                ? JsonUnread.CheckOf(type)
                : null;
        if (flaw is not null || requireWhole is not null || !type.IsValueType)
        {
            _contract.OnSerializing = (Action<object>)(value =>
            {
                if (value.GetType() != type) throw Subclass(value.GetType(), type);
                requireWhole?.Invoke();
                if (flaw is var (reason, member)) throw new JsonLossException(reason, member);
            }) + _contract.OnSerializing;
        }
        JsonReadBack.Getter[] getters = [.. _members.Where(member => member.Json.Get is not null)
            .Where(member => !member.IsComputed || _hidden.Count > 0)
            .Select(member => new JsonReadBack.Getter(member.Info.Name, member.Json.Get!, member.IsComputed))];
        if (_members.Any(IsInDoubt)) _contract.OnSerialized += value => JsonReadBack.Compare(value, type, getters);
        foreach (Member member in _members) AddChecks(member);
    }

    public void RemoveComputedGetters()
    {
        if (_hidden.Count > 0) return;
        foreach (Member member in _members.Where(member => member.IsComputed)) _contract.Properties.Remove(member.Json);
    }

    private static JsonLossException Subclass(Type actual, Type declared) => new(
        $"A {JsonLossException.NameOf(actual)} that is declared as {JsonLossException.NameOf(declared)} loses its "
        + "class. Declare its own class, or name it in a [JsonDerivedType] with a discriminator.");

    private static bool HoldsData(FieldInfo field) => !field.FieldType.IsAssignableTo(typeof(Delegate))
        && field.FieldType != typeof(Lock);

    private static bool IsDefault(object? value, Type type) =>
        value is null || (type.IsValueType && value.Equals(Activator.CreateInstance(type)));

    private static bool HasUsableConstructor(JsonTypeInfo contract) => contract.CreateObject is not null
        || (!contract.Type.IsAbstract && contract.ConstructorAttributeProvider is ConstructorInfo constructor
            && constructor.GetParameters().All(parameter =>
                contract.Properties.Any(member => member.AssociatedParameter?.Position == parameter.Position)));

    private static ConstructorInfo? EmptyConstructor(Type type) =>
        type.IsAbstract ? null : type.GetConstructor(JsonFields.Declared, Type.EmptyTypes);

    /// <summary>
    /// Whether a field is neither read with a member nor the same in all objects. A read-only number or text is the
    /// same, unless a constructor that the serializer does not call takes arguments.
    /// </summary>
    private bool MayHoldUnreadData(FieldInfo field) => _hidden.Contains(field) && !_filled.Contains(field)
        && (!field.IsInitOnly || !(field.FieldType.IsValueType || field.FieldType == typeof(string))
            || _contract.Type.GetConstructors(JsonFields.Declared).Any(constructor =>
                !constructor.Equals(_contract.ConstructorAttributeProvider)
                && constructor.GetParameters().Any(parameter => parameter.ParameterType != _contract.Type)));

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
        _filled.Add(named);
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
        field.Name.TrimStart('_').Equals(getter.Name, StringComparison.OrdinalIgnoreCase)
        && JsonCollection.CanFill(field.FieldType, type));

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
                || JsonFields.Behind(getter) is not null) continue;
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

    private bool IsInDoubt(Member member)
    {
        if (member.IsComputed) return _hidden.Count > 0;
        if (member.Json.Get is null) return false;
        if (member.Field is not { } field || member.Json.ShouldSerialize is not null) return true;
        if (member.Info.IsDefined(typeof(JsonIgnoreAttribute))) return true;
        if ((member.Json.ObjectCreationHandling ?? _contract.PreferredPropertyObjectCreationHandling)
            == JsonObjectCreationHandling.Populate) return true;
        if (member.Json.AssociatedParameter is { } parameter && HasUsableConstructor(_contract))
        {
            var constructor = (ConstructorInfo)_contract.ConstructorAttributeProvider!;
            return !JsonFields.Stores(constructor, parameter.Position, field);
        }
        if (!member.IsRead && member.AddedSetter is null) return true;
        if (member.Setter is { } setter) return !setter.IsDefined(typeof(CompilerGeneratedAttribute));
        return !member.IsRead && (_hidden.Count > 0 || field.FieldType != member.Json.PropertyType
            || field.FieldType.IsAssignableTo(typeof(INotifyCollectionChanged)));
    }

    /// <summary>Why no object of this type reads back; null if some do.</summary>
    private (string Reason, string? Member)? FindFlaw()
    {
        Type type = _contract.Type;
        string name = JsonLossException.NameOf(type);
        if (_hidden.Exists(field => JsonFields.IsOfDotNet(field.DeclaringType!))
            || (_hidden.Count > 0 && (_contract.Properties.Count == 0
                || type.GetProperties().Any(property => property.GetIndexParameters().Length > 0))))
            return ($"{name} keeps its data in private fields. Use another type, or a [JsonConverter].", null);
        if (!CanCreate(_contract))
        {
            return ($"{name} needs a constructor without parameters, which may be private, or a [JsonConstructor] "
                + "whose parameters have the names and types of its members.", null);
        }
        PropertyInfo? shadowed = JsonFields.Lineage(type).SelectMany(at => at.GetProperties(JsonFields.Declared))
            .FirstOrDefault(property => property.GetMethod is { IsPublic: true, IsVirtual: false }
                && JsonFields.Behind(property) is { } field && _hidden.Contains(field)
                && _members.Any(member => member.Info.Name == property.Name && member.Field is not null));
        return shadowed is null ? null : ("It hides a member of its base class. Rename one of them.", shadowed.Name);
    }

    private void AddChecks(Member member)
    {
        JsonPropertyInfo json = member.Json;
        if (json is not { Get: { } get, CustomConverter: null }) return;
        Type type = json.PropertyType;
        if (!member.IsRead && member.AddedSetter is null)
        {
            // Nothing reads this member's JSON, so it may hold anything.
            if (!type.IsValueType || type == typeof(char) || JsonContracts.Describe(type).Kind != JsonTypeInfoKind.None)
                JsonContracts.Exempt(json);
        }
        else if (type == typeof(object))
        {
            json.Get = owner =>
            {
                object? value = get(owner);
                JsonContracts.RequirePlain(value);
                return value;
            };
        }
        else if (JsonContracts.IsAnonymous(_contract.Type) && JsonCollection.Widen(type) != type)
        {
            // An anonymous object is read as another class, which declares its own collections.
            JsonContracts.WriteWidened(json);
        }
        else if (JsonCollection.MayHaveComparer(type))
        {
            json.Get = owner => JsonCollection.CheckComparer(get(owner), owner, _contract.Type, get);
        }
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
