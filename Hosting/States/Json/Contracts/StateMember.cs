using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Gives one member its stored value, for the codecs and for Json.NET alike.</summary>
/// <remarks>Invariant: a member is assigned a new value, unless <see cref="OwnObjects"/> has its initial one.</remarks>
internal sealed class StateMember : IValueProvider
{
    /// <summary>The values that Json.NET has given to private members. A getter only repeats them.</summary>
    private static readonly ConditionalWeakTable<object, object?> s_hidden = [];

    private readonly IValueProvider _inner;
    private readonly Action<object, object?>? _assign;
    private readonly bool _setterHasCode;
    private readonly Defaults _defaults;

    private readonly FieldInfo? _ownField;
    private readonly bool _showsUnstored;

    /// <param name="isConverted">Whether a converter reads the member's value.</param>
    /// <param name="isTrial">Whether the member is for <see cref="JsonNet.ReadTrial"/>.</param>
    public StateMember(JsonProperty property, JsonObjectContract contract, bool isConverted, bool isTrial)
    {
        (Property, _inner, IsWanted) = (property, property.ValueProvider!, property.ShouldSerialize);
        // An application's own value provider alone decides how its member is set.
        Type owner = _inner.GetType().Assembly == typeof(JsonProperty).Assembly ? property.DeclaringType! : typeof(object);
        string name = property.UnderlyingName ?? "";
        Field = owner.GetField(name, StateContracts.Declared)
            ?? owner.GetField($"<{name}>k__BackingField", StateContracts.Declared);
        IsSerialized = MemberIds.Of(property.DeclaringType!).Any(member => member.Name == name);
        PropertyInfo? declared = FindProperty(owner, name);
        IsHidden = IsSerialized && (declared?.GetMethod?.IsPublic ?? Field?.IsPublic) == false;
        MethodInfo? setter = declared?.SetMethod;
        if (Field is null && setter is null && !isTrial) Field = FieldStoredIn(contract, declared?.GetMethod);
        bool usesField = Field is not null && (setter is null || (IsSerialized && !isTrial && OrleansBypasses(setter)));
        bool canCreate = isConverted || StateContracts.CanCreate(Type);
        // An abstract property without a setter usually holds a constant, such as a comparer.
        bool isConstant = declared is { CanWrite: false } && !isConverted && Type.IsAbstract
            && !Type.IsAssignableTo(typeof(IEnumerable));
        _assign = usesField ? Field!.SetValue : property.Writable ? _inner.SetValue : setter is null ? null : declared!.SetValue;
        // An application's resolver has made the member read-only.
        IsCustom = owner == typeof(object) || (!property.Writable && setter is { IsPublic: true });
        if (!property.Writable && setter is { IsPublic: true }) _assign = null;
        WasAlwaysAssigned = property.Writable || (_assign is not null && canCreate && !isConstant);
        if (!WasAlwaysAssigned && (isTrial || !IsSerialized || !MemberIds.IsMarked(Type))) _assign = null;
        _setterHasCode = _assign is not null && !usesField && setter?.IsDefined(typeof(CompilerGeneratedAttribute)) != true;
        MayFill = property.Readable && !Type.IsValueType && Type != typeof(string) && (!property.Writable || !canCreate);
        _ownField = Field ?? Array.Find(MemberIds.FieldsOf(owner), field => MemberIds.IsBehind(field, name));
        HasUnassignedField = _assign is null && _ownField is not null
            && !contract.Properties.Any(other => !other.Ignored && other.UnderlyingName == _ownField.Name);
        _showsUnstored = MayFill && _ownField is not null
            && !MemberIds.Of(_ownField.DeclaringType!).Any(one => one.Name == _ownField.Name);
        IsPlainCollection = !isConverted
            && (Type.IsArray || Type.Namespace is "System.Collections.Generic" or "System.Collections.Immutable");
        // Only then does a write say when the member is zero or null.
        if (CanAssign && IsWanted is null) ParameterDefault = ParameterDefaults.Of(contract, property);
        if (Type is not { IsValueType: true, IsByRefLike: false, ContainsGenericParameters: false }) return;
        object? made = Activator.CreateInstance(Type);
        bool isZero = made is not null && Type.GetConstructor([]) is null;
        _defaults = new(RuntimeHelpers.GetUninitializedObject(Type), made, isZero);
    }

    public JsonProperty Property { get; }

    public Type Type => Property.PropertyType!;

    /// <summary>The application's <c>ShouldSerialize</c> method.</summary>
    public Predicate<object>? IsWanted { get; }

    /// <summary>Whether the application's resolver decides how the member is set.</summary>
    public bool IsCustom { get; }

    public ObjectMaker Maker { get; set; } = null!;

    /// <summary>The member itself, or the field that only it stores.</summary>
    public FieldInfo? Field { get; }

    public MethodInfo? Getter => FindProperty(Property.DeclaringType!, Property.UnderlyingName)?.GetMethod;

    /// <summary>Whether Orleans' serializer stores the member.</summary>
    public bool IsSerialized { get; }

    /// <summary>Whether the member has an id, and is not public.</summary>
    public bool IsHidden { get; }

    /// <summary>Whether a trial assigns the member too. That decides how it is written.</summary>
    public bool WasAlwaysAssigned { get; }

    public bool CanAssign => _assign is not null;

    /// <summary>Whether the member is a field, or has one of its name.</summary>
    public bool HasField => _ownField is not null;

    /// <summary>That field; null if there is none.</summary>
    public FieldInfo? OwnField => _ownField;

    /// <summary>Whether the member is a getter over a field that a read does not assign.</summary>
    public bool HasUnassignedField { get; }

    /// <summary>Whether the member has a setter that Orleans never calls, and that may change other members.</summary>
    public bool IsFacade =>
        _setterHasCode && !IsSerialized && (Maker.HasIds || (Property.Readable && _ownField is null));

    /// <summary>Whether a facade's name has had an id. A read finds that out before it sets the facade.</summary>
    public bool HadId { get; set; }

    /// <summary>Without a public setter, the class may rely on the identity of the object that it has made.</summary>
    public bool MayFill { get; }

    /// <summary>Whether a getter can show an object that no other member stores.</summary>
    public bool MayKeep => MayFill && Maker.PrivateFields is not [];

    /// <summary>Whether a new value is as good as the initial one, unless another field refers to that.</summary>
    public bool IsPlainCollection { get; }

    /// <summary>The value that Json.NET leaves out: null, zero, or what a struct's constructor makes.</summary>
    public object? Default => _defaults.Made;

    public bool DefaultIsZero => _defaults.AreEqual;

    /// <inheritdoc cref="ParameterDefaults.Of"/>
    public object? ParameterDefault { get; }

    public object? DefaultOf(bool isZero) => isZero ? _defaults.Zero : Default;

    public object? Get(object target) => Property.Readable ? _inner.GetValue(target) : null;

    /// <summary>The object that the stored value is read into: the instance's own, or an empty collection with the
    /// comparer of the initial one. Null if the reader makes one.</summary>
    public object? InitialOf(object target) => Type.IsValueType || Get(target) is not { } initial ? null
        : Fills(initial) && OwnObjects.TryTake(initial) ? initial
        : Comparers.EmptyLike(initial);

    /// <summary>The member's initial object, if a read would fill it in place; otherwise null.</summary>
    /// <remarks>It calls no getter, which might fail or cache its result while the other members lack their values.</remarks>
    /// <param name="target">Null stands for a new instance.</param>
    public object? PeekFilled(object? target) =>
        MayFill && _ownField is not null && (target ?? Maker.Sample) is var holder
        && _ownField.DeclaringType!.IsInstanceOfType(holder) && _ownField.GetValue(holder) is { } initial
        && Type.IsInstanceOfType(initial) && Fills(initial) ? initial : null;

    /// <summary>The own objects that a getter with no field of its name might show.</summary>
    /// <inheritdoc cref="PeekFilled"/>
    public IEnumerable<object> PeekShown(object? target) =>
        _ownField is null && MayKeep && (target ?? Maker.Sample) is { } holder
        ? OwnObjects.Within(Maker.PrivateFields.Select(field => field.GetValue(holder)))
            .Where(one => Type.IsInstanceOfType(one) && Fills(one))
        : [];

    /// <summary>The object that a getter shows, if the instance keeps it where no other member stores it.</summary>
    public object? KeptBy(object target) =>
        MayKeep && ApplicationCode.ResultOf(() => Get(target)) is { } shown && OwnObjects.IsMutable(shown)
        && (OwnObjects.Has(shown) || OwnObjects.HoldersOf(shown, target, Maker.PrivateFields).Any()) ? shown : null;

    /// <summary>Whether a getter's value is the mutable object in a field of its name, which has no id.</summary>
    public bool ShowsUnstoredField(object target, object? value) =>
        _showsUnstored && value is not null && _ownField!.GetValue(target) == value && OwnObjects.IsMutable(value);

    public void Set(object target, object? value)
    {
        if (_assign is null)
        {
            if (KeptBy(target) is not { } shown) return;
            foreach ((object holder, FieldInfo field) in OwnObjects.HoldersOf(shown, target, Maker.PrivateFields))
                if (field.FieldType.IsInstanceOfType(value)) field.SetValue(holder, value);
        }
        // A setter may refuse null or zero, so it gets them only if needed.
        else if (!_setterHasCode || !Equals(value, Default) || !StructValues.HaveSameFields(Get(target), value))
        {
            // A facade that already shows its value is a view of stored members, and must not change them.
            object? shown = null;
            SavedValues? saved = IsFacade && ApplicationCode.FailureOf(() => shown = Get(target)) is null
                && (Equals(shown, value) || HaveSameItems(shown, value)) ? new([target]) : null;
            _assign(target, value);
            saved?.Restore();
        }
    }

    /// <summary>A facade that has a getter and never had an id is a view of the other members. Its setter may use the
    /// clock, so it must not change their stored values. Any other may carry an old member's value over to a new one.
    /// </summary>
    /// <param name="assigned">The members that have their stored values.</param>
    public void SetFacade(object target, object? value, IEnumerable<StateMember> assigned)
    {
        bool isView = Property.Readable && !HadId;
        StateMember[] kept =
            [.. assigned.Where(other => other.IsHidden || (isView && other is { CanAssign: true, IsFacade: false }))];
        object?[] values = Array.ConvertAll(kept, other => other.Peek(target));
        SavedValues? saved = isView ? new(values, except: target, isForView: true) : null;
        Set(target, value);
        saved?.Restore();
        foreach ((StateMember other, object? before) in kept.Zip(values)) other.Restore(target, before);
    }

    /// <summary>Sets a value that Json.NET has read.</summary>
    public void Take(object target, object? value)
    {
        List<StateMember>? assigned = Maker.AssignedOf(target);
        if (IsFacade && assigned is not null) SetFacade(target, value, assigned);
        else Set(target, value);
        assigned?.Add(this);
    }

    /// <summary>Sets a member that the constructor has got. A copy with the same items stays, if the class may need it
    /// for its comparer or as the view of a private field.</summary>
    /// <param name="arguments">The constructor's. Null for an initial object, which the read has not constructed.</param>
    public void Overwrite(object target, object? value, object?[]? arguments)
    {
        if (!CanAssign || Get(target) is var present && StructValues.HaveSameFields(present, value) && !IsSerialized) return;
        bool isCopy = present != value && HaveSameItems(present, value);
        if (isCopy && Comparers.OwnOf(present!) is not null && Comparers.OwnOf(value!) is null)
        {
            if (!OwnObjects.IsMutable(present!) || TryKeep(target, present!, value!, arguments)) return;
            if (Comparers.EmptyLike(present!) is { } own && OwnObjects.TryRefill(own, (IEnumerable)value!)) value = own;
        }
        else if (isCopy && Maker.HasUnstoredObjects && TryKeep(target, present!, value!, arguments)) return;
        Set(target, value);
    }

    /// <summary>Whether Json.NET is to read a member that has no setter.</summary>
    public bool ShouldRead(object target) => CanAssign || (KeptBy(target) is { } shown && !s_hidden.TryGetValue(shown, out _));

    /// <summary>Json.NET fills the object that this returns, and does not set it afterwards.</summary>
    object? IValueProvider.GetValue(object target)
    {
        if (!ShouldRead(target) || InitialOf(target) is not { } initial) return null;
        if (initial != Get(target)) Set(target, initial);
        if (IsHidden) s_hidden.TryAdd(initial, null);
        Maker.AssignedOf(target)?.Add(this);
        return Get(target);
    }

    void IValueProvider.SetValue(object target, object? value)
    {
        if (!ShouldRead(target)) return;
        // After a constructor with parameters, Json.NET makes a collection without asking for the initial one.
        if (Maker.UsesParameters && value is IEnumerable items and not string && InitialOf(target) is { } initial
            && initial.GetType() == value.GetType() && OwnObjects.TryRefill(initial, items)) value = initial;
        if (IsHidden && value is not (null or ValueType or string)) s_hidden.TryAdd(value, null);
        Take(target, value);
    }

    /// <summary>The value for <see cref="Restore"/>. Both use the member's field if they can, and so run none of its
    /// code.</summary>
    private object? Peek(object target) => _ownField is null ? Get(target) : _ownField.GetValue(target);

    private void Restore(object target, object? value)
    {
        if (StructValues.HaveSameFields(Peek(target), value)) return;
        if (_ownField is null) Set(target, value);
        else _ownField.SetValue(target, value);
    }

    /// <summary>A getter that a constructor's parameter takes may be all that stores its field. The constructor may
    /// change the value, so a read assigns the field too.</summary>
    private FieldInfo? FieldStoredIn(JsonObjectContract contract, MethodInfo? getter) =>
        MemberIds.IsMarked(Property.DeclaringType!) && StateContracts.ParameterOf(contract, Property) >= 0
        && MethodCode.FieldReturnedBy(getter) is { } field && field.FieldType == Type
        && !contract.Properties.Any(other => !other.Ignored && other.UnderlyingName == MemberIds.NameOf(field))
            ? field
            : null;

    /// <remarks>An initial object was already checked against a second instance when its owner was constructed.</remarks>
    private bool TryKeep(object target, object copy, object stored, object?[]? arguments) =>
        KeptCollections.TryKeep(copy, stored, () => arguments is null
            ? !OwnObjects.Has(copy)
            : ApplicationCode.ResultOf(() => Get(Maker.TwinOf(target, arguments))) == copy);

    private bool Fills(object initial) => MayFill && (!IsSerialized || !CanAssign || initial.GetType() == Type)
        && OwnObjects.Has(initial) && OwnObjects.IsMutable(initial);

    private static PropertyInfo? FindProperty(Type owner, string? name) => Array.Find(
        owner.GetProperties(StateContracts.Declared), one => one.Name == name && one.GetIndexParameters() is []);

    private static bool HaveSameItems(object? one, object? other) =>
        (one, other) is (IEnumerable first and not ValueType, IEnumerable second and not ValueType)
        && first.Cast<object>().SequenceEqual(second.Cast<object>());

    /// <summary>Orleans calls only a setter that its generated code can call. An init accessor has a modifier.</summary>
    private static bool OrleansBypasses(MethodInfo setter) => setter is not { IsVirtual: true, IsFinal: false }
        && (!(setter.IsPublic || setter.IsAssembly || setter.IsFamilyOrAssembly)
            || setter.ReturnParameter.GetRequiredCustomModifiers() is not []);

    /// <summary>A struct's value without its constructor, and with it. Both are null for a class.</summary>
    private readonly record struct Defaults(object? Zero, object? Made, bool AreEqual);
}
