using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;

namespace Orleans.Raft.States;

/// <summary>Tells Json.NET how to write and read a state so that every stored member gets its value back.</summary>
/// <param name="resolver">The application's resolver, whose contracts are completed.</param>
/// <param name="reads">Whether the contracts are for reading or for writing.</param>
/// <param name="warn">Hears of a constructor that throws. Null for a trial; see
/// <see cref="JsonNet.ReadTrial"/>.</param>
internal sealed class StateContracts(IContractResolver resolver, JsonSerializerSettings settings, bool reads,
    Action<Type, Exception>? warn = null) : DefaultContractResolver
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Json.NET passes no context of ours to a callback.</summary>
    [ThreadStatic]
    private static bool t_skipsCallbacks;

    /// <summary>Null unless the resolver has a ResolveContract of its own, which may choose each contract anew.</summary>
    private readonly ConditionalWeakTable<JsonContract, JsonContract>? _copies =
        ((Func<Type, JsonContract>)resolver.ResolveContract).Method.Module == typeof(JsonContract).Module ? null : [];

    /// <summary>False if the application has written the resolver. It then decides which members are stored.</summary>
    public bool IsUsual { get; } = resolver.GetType().Assembly == typeof(JsonContract).Assembly;

    public ConditionalWeakTable<JsonContract, ObjectMaker> Makers { get; } = [];

    public Action<Type>? NoteResolved { get; set; }

    /// <summary>Gets each member that has an id, and an attribute that hides it.</summary>
    public Action<Type, string>? NoteIgnored { get; set; }

    private JsonConverter[] Converters =>
        [.. settings.Converters, .. JsonConvert.DefaultSettings?.Invoke()?.Converters ?? []];

    /// <summary>Whether Json.NET makes the class's objects by a constructor with parameters.</summary>
    public static bool UsesParameters(JsonObjectContract contract) => contract.OverrideCreator is not null
        || (contract.CreatorParameters.Count > 0 && contract.DefaultCreator is null);

    /// <summary>The position of the constructor's parameter with the member's name in JSON, or -1.</summary>
    public static int ParameterOf(JsonObjectContract contract, JsonProperty member) =>
        UsesParameters(contract)
        && contract.CreatorParameters.GetClosestMatchProperty(member.PropertyName!) is { } match
            ? contract.CreatorParameters.IndexOf(match)
            : -1;

    /// <param name="read">Reads on this thread, which runs none of the application's <c>[OnDeserialized]</c> methods.
    /// </param>
    public static object? WithoutCallbacks(Func<object?> read)
    {
        (bool outer, t_skipsCallbacks) = (t_skipsCallbacks, true);
        try
        {
            return read();
        }
        finally
        {
            t_skipsCallbacks = outer;
        }
    }

    public override JsonContract ResolveContract(Type type) =>
        _copies?.GetValue(resolver.ResolveContract(type), chosen => Adapt(Copy(chosen))) ?? base.ResolveContract(type);

    protected override string ResolvePropertyName(string propertyName) =>
        (resolver as DefaultContractResolver)?.GetResolvedPropertyName(propertyName) ?? propertyName;

    protected override JsonContract CreateContract(Type objectType) =>
        Adapt(CreateUncached((DefaultContractResolver)resolver, objectType));

    private JsonContract Adapt(JsonContract contract)
    {
        NoteResolved?.Invoke(contract.UnderlyingType);
        HotReload.Watch(contract.UnderlyingType);
        TolerateTwins(contract.OnDeserializingCallbacks, maySkip: false);
        TolerateTwins(contract.OnDeserializedCallbacks, maySkip: MemberIds.IsOwn(contract.UnderlyingType));
        if (contract is JsonObjectContract members) Complete(members);
        if (contract is JsonArrayContract list) ReverseStack(list, contract.UnderlyingType);
        if (!reads && contract is JsonContainerContract container)
        {
            container.ItemConverter ??= WholeDecimals.For((contract as JsonArrayContract)?.CollectionItemType
                ?? (contract as JsonDictionaryContract)?.DictionaryValueType, Converters);
        }
        if (contract is JsonArrayContract or JsonDictionaryContract)
        {
            contract.OnDeserializingCallbacks.Insert(0, (collection, _) =>
            {
                if (((IEnumerable)collection).Cast<object>().Any()) OwnObjects.TryRefill(collection, Array.Empty<object>());
            });
        }
        return contract;
    }

    /// <summary>A callback that objects to a twin must not end the search for static collections. The next read reports a
    /// true error.</summary>
    private void TolerateTwins(IList<SerializationCallback> callbacks, bool maySkip)
    {
        if (warn is null) return;
        foreach ((int i, SerializationCallback callback) in callbacks.ToArray().Index())
        {
            callbacks[i] = (target, context) =>
            {
                if (maySkip && t_skipsCallbacks) return;
                if (KeptCollections.DiscardsFirstRead) ApplicationCode.FailureOf(() => callback(target, context));
                else callback(target, context);
            };
        }
    }

    /// <summary>The resolver's cached contracts must not change, because other providers use them too.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(CreateContract))]
    private static extern JsonContract CreateUncached(DefaultContractResolver resolver, Type type);

    /// <summary>Copies a contract or a member, without the other contracts that Json.NET has cached in it.</summary>
    private static T Copy<T>(T original) where T : class
    {
        var copy = (T)RuntimeHelpers.GetUninitializedObject(original.GetType());
        foreach (FieldInfo field in MemberIds.FieldsOf(original.GetType()))
        {
            object? value = field.GetValue(original);
            if (value is List<SerializationCallback> callbacks) value = callbacks.ToList();
            if (value is JsonPropertyCollection members && original is JsonContract owner)
            {
                value = new JsonPropertyCollection(owner.UnderlyingType);
                foreach (JsonProperty member in members) ((JsonPropertyCollection)value).Add(Copy(member));
            }
            if (value is not JsonContract) field.SetValue(copy, value);
        }
        return copy;
    }

    /// <summary>The members are changed only after the resolver has chosen a constructor, because its choice depends on
    /// which members have setters.</summary>
    private void Complete(JsonObjectContract contract)
    {
        bool storesAll = IsUsual && contract.MemberSerialization != MemberSerialization.Fields;
        foreach (MemberInfo hidden in storesAll ? HiddenMembers(contract.CreatedType) : [])
        {
            if (contract.Properties.Any(member => member.UnderlyingName == hidden.Name)) continue;
            JsonProperty member = CreateProperty(hidden, contract.MemberSerialization);
            // Without the prefix, Orleans' serializer would read the field 'items' into the property 'Items'.
            (member.PropertyName, member.Readable) = ($"#{hidden.Name}", true);
            contract.Properties.Add(member);
        }
        foreach (JsonProperty member in contract.Properties.Where(one => one.Ignored))
            StoreUnlessHidden(member, contract);
        StateMember[] members = [.. contract.Properties
            .Where(one => one is { Ignored: false, PropertyType: { }, DeclaringType: { }, ValueProvider: { } })
            .Select(property => new StateMember(property, contract, IsConverted(property), reads && warn is null))];
        // An object is written in full where it first occurs. That must not be in a computed member, which is skipped
        // when the state is read.
        foreach (StateMember member in members.OrderBy(one => !one.WasAlwaysAssigned))
        {
            // DefaultsMember restores only zero, false and null.
            if (member.Property.DefaultValue is not null || member is { Default: not null, DefaultIsZero: false })
                member.Property.DefaultValueHandling ??= DefaultValueHandling.Include;
            if (!reads) CompleteWriting(member, contract);
            if (!IsUsual) continue;
            member.Property.Writable = member.WasAlwaysAssigned;
            contract.Properties.Remove(member.Property);
            contract.Properties.Add(member.Property);
        }
        // With these settings, Orleans' own serializer would refuse this member, or keep it as extension data.
        if (IsUsual || reads || (contract.ExtensionDataSetter is null
            && (contract.MissingMemberHandling ?? settings.MissingMemberHandling) == MissingMemberHandling.Ignore))
            contract.Properties.Add(DefaultsMember.Create(contract.UnderlyingType, members));
        if (reads) TakeOverReading(contract, members);
    }

    /// <summary>An id counts as <c>[DataMember]</c> does.</summary>
    private void StoreUnlessHidden(JsonProperty member, JsonObjectContract contract)
    {
        if (member.DeclaringType is not { } owner || !MemberIds.IsOwn(owner)
            || !MemberIds.Of(owner).Any(one => one.Name == member.UnderlyingName)) return;
        MemberInfo[] declared = owner.GetMember(member.UnderlyingName!, Declared);
        if (declared.Any(MemberIds.IsIgnored)) NoteIgnored?.Invoke(owner, member.UnderlyingName!);
        else if (contract.MemberSerialization == MemberSerialization.OptIn
            && !declared.Any(one => one.IsDefined(typeof(JsonExtensionDataAttribute)))) member.Ignored = false;
    }

    /// <summary>Json.NET would fail for a getter that throws, and leave out a value that only equals the default.
    /// </summary>
    private void CompleteWriting(StateMember member, JsonObjectContract owner)
    {
        (JsonProperty property, Predicate<object>? wanted) = (member.Property, member.IsWanted);
        if (owner.ItemConverter is null) property.Converter ??= WholeDecimals.For(member.Type, Converters);
        if (!member.CanAssign)
        {
            property.ShouldSerialize = target => wanted?.Invoke(target) != false && ApplicationCode.FailureOf(
                () => _ = member.Get(target) is IEnumerable items and not (ICollection or string)
                    ? items.Cast<object>().Count() : 0) is null;
        }
        else if (member is { DefaultIsZero: true, Default: not char, Property.DefaultValueHandling: null }
            && settings.DefaultValueHandling == DefaultValueHandling.Ignore && member.Type is not { IsEnum: true }
            && member.Default is not (int or long or bool))
        {
            property.DefaultValueHandling = DefaultValueHandling.Include;
            property.ShouldSerialize = target =>
                wanted?.Invoke(target) != false && !StructValues.HaveSameFields(member.Get(target), member.Default);
        }
    }

    private void TakeOverReading(JsonObjectContract contract, StateMember[] members)
    {
        if (contract is { DefaultCreatorNonPublic: true, CreatorParameters.Count: > 0 }
            && settings.ConstructorHandling == ConstructorHandling.Default) contract.DefaultCreator = null;
        ConstructorGuard.AddTo(contract);
        ObjectMaker maker = Makers.GetOrAdd(contract, new ObjectMaker(contract, members, warn));
        if (maker.UsesParameters) contract.OverrideCreator = maker.ConstructAndAssign;
        else if (contract.DefaultCreator is not null || (warn is not null && !contract.CreatedType.IsAbstract
            && MemberIds.IsMarked(contract.CreatedType))) contract.DefaultCreator = maker.Begin;
        foreach (StateMember member in members)
        {
            (JsonProperty property, Predicate<object>? wanted) = (member.Property, member.Property.ShouldDeserialize);
            (member.Maker, property.ValueProvider, property.Writable) = (maker, member, member.CanAssign || member.MayFill);
            property.ShouldDeserialize = target => wanted?.Invoke(target) != false && member.ShouldRead(target);
        }
    }

    private bool IsConverted(JsonProperty member) => member.Converter is not null || member.PropertyType == typeof(Version)
        || member.PropertyType!.IsDefined(typeof(JsonConverterAttribute))
        || settings.Converters.Any(converter => converter.CanConvert(member.PropertyType!));

    /// <summary>A stack is written from the top down, so its items must be pushed in the opposite order.</summary>
    private static void ReverseStack(JsonArrayContract contract, Type objectType)
    {
        Type? kind = objectType.IsGenericType ? objectType.GetGenericTypeDefinition() : null;
        bool isImmutable = kind == typeof(ImmutableStack<>) || kind == typeof(IImmutableStack<>);
        if (!isImmutable && kind != typeof(Stack<>) && kind != typeof(ConcurrentStack<>)) return;
        MethodInfo? createImmutable = isImmutable
            ? typeof(ImmutableStack).GetMethod(nameof(ImmutableStack.CreateRange))!
                .MakeGenericMethod(objectType.GenericTypeArguments)
            : null;
        contract.HasParameterizedCreator = true;
        contract.OverrideCreator = arguments =>
        {
            ArrayList.Adapter((IList)arguments[0]!).Reverse();
            return (createImmutable?.Invoke(null, arguments) ?? Activator.CreateInstance(objectType, arguments))!;
        };
    }

    /// <summary>The application's members that have an id. Json.NET sees only public ones.</summary>
    private static IEnumerable<MemberInfo> HiddenMembers(Type? type) =>
        type is null || type.Assembly.IsDefined(typeof(FrameworkPartAttribute))
            ? []
            : type.GetMembers(Declared)
                .Where(member => member is FieldInfo { IsPublic: false }
                    ? MemberIds.Of(type).Any(one => one.Name == member.Name)
                    : member is PropertyInfo { GetMethod.IsPublic: false } && member.IsDefined(typeof(IdAttribute)))
                .Concat(HiddenMembers(type.BaseType));

    /// <summary>Whether Json.NET can make a value for a member of this type. The JSON names the class of a value whose
    /// member has an abstract type.</summary>
    public static bool CanCreate(Type type) => type.IsValueType || type.IsAbstract || type == typeof(string)
        || type == typeof(Uri) || type.IsAssignableTo(typeof(IEnumerable)) || type.GetConstructors().Length == 1
        || type.GetConstructors(Declared).Any(constructor =>
            constructor.GetParameters() is [] || constructor.IsDefined(typeof(JsonConstructorAttribute)));
}
