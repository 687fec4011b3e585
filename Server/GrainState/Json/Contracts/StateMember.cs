using System.Collections;
using System.Collections.Concurrent;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Gives one member its stored value as Orleans does: it assigns a new one, through the field if need be.
/// </summary>
/// <remarks>Invariant: an object that a member already holds is filled only if instance fields lead to it, and the same
/// fields of a second instance lead to another.</remarks>
internal sealed class StateMember : IValueProvider
{
    private static readonly ConcurrentDictionary<Type, (bool IsMutable, bool CanCreate)> s_kinds = new();

    private readonly IValueProvider _inner;
    private readonly ObjectMaker _maker;
    private readonly Action<object, object?>? _assign;
    private readonly bool _reads;

    // Without a public setter, the class or a converter may rely on the object's identity. A plain [Id] overrides that.
    private readonly bool _keepsObject;

    private ConditionalWeakTable<object, object?>? _assigned;

    public StateMember(JsonProperty member, ObjectMaker maker, bool reads, bool isTrial)
    {
        (_inner, _maker, _reads) = (member.ValueProvider!, maker, reads);
        (Type owner, string name) = (member.DeclaringType!, member.UnderlyingName!);
        Info = owner.GetMember(name, MemberTypes.Field | MemberTypes.Property, StateContracts.Declared | BindingFlags.Static)
            .First(one => one is not PropertyInfo other || other.GetIndexParameters() is []);
        IsSerialized = MemberIds.Of(owner).Any(one => one.Name == name);
        FieldInfo? field = Info as FieldInfo ?? owner.GetField($"<{name}>k__BackingField", StateContracts.Declared);
        MethodInfo? setter = (Info as PropertyInfo)?.SetMethod;
        bool hasCode = setter?.IsDefined(typeof(CompilerGeneratedAttribute)) == false;
        bool skipsCode = hasCode && !isTrial && IsSerialized && field is not null
            && (IsInit(setter!) || setter is { IsPublic: false, IsAssembly: false, IsFamilyOrAssembly: false });
        RunsCode = hasCode && !skipsCode;
        _assign = skipsCode ? field!.SetValue
            : member.Writable ? _inner.SetValue
            : IsStatic ? null
            : setter is not null ? ((PropertyInfo)Info).SetValue
            : field is not null ? field.SetValue : null;
        IsRestored = !isTrial && IsSerialized && CanAssign && MemberIds.IsOwn(member.PropertyType!);
        _keepsObject = member.ObjectCreationHandling == ObjectCreationHandling.Reuse
            || ((!IsSerialized || member.Converter is not null) && (!member.Writable || (setter is null && field?.IsInitOnly != false)));
    }

    public MemberInfo Info { get; }

    /// <summary>Whether Orleans serializes the member.</summary>
    public bool IsSerialized { get; }

    /// <summary>Whether the member is read even if Json.NET alone could not make its value.</summary>
    public bool IsRestored { get; }

    public bool IsPublic => Info is FieldInfo { IsPublic: true } or PropertyInfo { GetMethod: null or { IsPublic: true } };

    public bool IsStatic => Info is FieldInfo { IsStatic: true } or PropertyInfo { GetMethod.IsStatic: true };

    public bool CanAssign => _assign is not null;

    /// <summary>Whether assigning calls a setter of the application, which may change other members.</summary>
    public bool RunsCode { get; }

    /// <summary>Whether this is a getter like <c>Notes => _notes</c>, whose private field has no <c>[Id]</c>. Its IL is
    /// <c>ldarg.0, ldfld, ret</c>.</summary>
    public bool ShowsUnstoredField => !CanAssign
        && (Info as PropertyInfo)?.GetMethod?.GetMethodBody()?.GetILAsByteArray() is [0x02, 0x7B, _, _, _, _, 0x2A] code
        && Info.Module.ResolveField(BitConverter.ToInt32(code, 2), Info.DeclaringType!.GenericTypeArguments, null)
            is { IsPrivate: true } shown && !shown.IsDefined(typeof(IdAttribute));

    public static bool HasItems(object collection) => ((IEnumerable)collection).Cast<object>().Any();

    public object? Get(object target) => _inner.GetValue(target);

    /// <summary>Null if the getter throws, as it may while other members lack their values.</summary>
    public object? Peek(object target)
    {
        try
        {
            return Get(target);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public void Assign(object target, object? value)
    {
        _assign!(target, value);
        _assigned?.AddOrUpdate(target, value);
    }

    /// <summary>For Json.NET: a callback that undoes what the setters of other members have done to this one.</summary>
    public SerializationCallback KeepAssigned()
    {
        _assigned = [];
        return (target, _) =>
        {
            if (_assigned.Remove(target, out object? value)) _assign!(target, value);
        };
    }

    /// <summary>Assigns a value that was read before the constructor ran, and so lacks the comparer from there.</summary>
    /// <param name="isExact">Whether the value's comparer was stored.</param>
    /// <returns>The value that the member has got.</returns>
    public object? Overwrite(object target, object? value, bool wasArgument, bool isExact = false)
    {
        if (value is not (null or ValueType or string) && Peek(target) is { } initial)
        {
            if (!IsSerialized && wasArgument && ShowsCopy(target, initial, value)) return initial;
            if (!isExact && value is IEnumerable && Comparers.OwnOf(initial) is { } comparer && Comparers.OwnOf(value) is null)
            {
                value = value.GetType().GetConstructor([value.GetType(), comparer.GetType()])?.Invoke([value, comparer])
                    ?? (wasArgument ? initial : value);
            }
        }
        Assign(target, value);
        return value;
    }

    /// <summary>Whether a new value could not take the place of this one.</summary>
    public bool NeedsFilling(object initial) => initial is not (ValueType or string) && (initial is IEnumerable
        ? _keepsObject
        : s_kinds.GetOrAdd(initial.GetType(), type => (IsMutable(type), StateContracts.CanCreate(type)))
            is (true, bool canCreate) && (_keepsObject || !canCreate));

    /// <summary>Whether the member's value is the target's alone, judged by new instances.</summary>
    /// <exception cref="InvalidDataException">None can be made, and the member cannot be assigned either.</exception>
    public bool Owns(object target, object value)
    {
        if (Peek(target) != value
            || !TryMatch(target, _maker.NewLike(target, false, out Exception? failure), value, out object? other)) return false;
        bool needsObjects = other is null && failure is not null;
        if (needsObjects && !TryMatch(target, _maker.NewLike(target, true, out failure), value, out other)) return false;
        if (other is null) return failure is null || CanAssign ? false : throw Undecided(target, failure);
        // New instances may share one static object, while the target has chosen another.
        if (!ObjectMaker.IsPaired(target)
            && TryMatch(target, _maker.NewLike(target, needsObjects, out _), value, out object? third) && third == other) return false;
        if (value is not IEnumerable) ObjectMaker.Pair(value, other);
        return true;
    }

    /// <inheritdoc cref="ObjectFields.TryMatch"/>
    public bool TryMatch(object target, object? second, object value, out object? other)
    {
        // The getter may create its object on the first call.
        other = second is null ? null : Peek(second);
        return other != value && ObjectFields.TryMatch(target, second, value, out other);
    }

    public InvalidDataException Undecided(object target, Exception failure) => new(
        $"'{target.GetType()}.{Info.Name}' cannot take its stored value. Only a second instance shows whether other states "
        + $"share its object, and creating one fails. Give the member a setter. {failure.Message}", failure);

    /// <summary>When it reads, Json.NET fills the object that this returns, and makes a new one if that is null.</summary>
    object? IValueProvider.GetValue(object target)
    {
        if (!_reads || target is IHolder) return Get(target);
        if (Peek(target) is not { } initial)
            return _maker.FailureOf(target) is { } failure && ShowsUnstoredField ? throw _maker.Refuse(Info.Name, failure) : null;
        // After a constructor with parameters, Json.NET adds to a collection without letting us clear it.
        if (NeedsFilling(initial) && !(_maker.UsesParameters && initial is IEnumerable && HasItems(initial))
            && Owns(target, initial)) return initial;
        if (!CanAssign || Comparers.EmptyLike(initial) is not { } empty) return null;
        Assign(target, empty);
        return Get(target);
    }

    void IValueProvider.SetValue(object target, object? value)
    {
        if (_maker.UsesParameters) Overwrite(target, value, wasArgument: false);
        else Assign(target, value);
    }

    /// <summary>Whether the member may show a private copy that the constructor has made of its argument.</summary>
    private static bool ShowsCopy(object target, object shown, object argument) =>
        shown.GetType().Namespace == typeof(ReadOnlyCollection<>).Namespace || ObjectFields.HoldsTwice(target, shown)
            ? (shown as IEnumerable)?.Cast<object>().Count() == (argument as IEnumerable)?.Cast<object>().Count()
            : shown is IEnumerable && ObjectFields.AreAlike(shown, argument);

    private static bool IsInit(MethodInfo setter) => setter.ReturnParameter.GetRequiredCustomModifiers() is not [];

    private static bool IsMutable(Type type) =>
        type.GetMembers(BindingFlags.Instance | BindingFlags.Public).Any(member => member switch
        {
            FieldInfo field => !field.IsInitOnly,
            PropertyInfo { SetMethod: { IsPublic: true } setter } => !IsInit(setter),
            ConstructorInfo constructor => constructor.GetParameters() is [] && type.GetMethod("<Clone>$") is null,
            _ => false,
        });
}

/// <summary>Holds a value that the reader has chosen to fill.</summary>
internal interface IHolder
{
    object? Value { get; }
}
