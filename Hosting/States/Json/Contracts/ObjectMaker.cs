using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Creates the objects of one class, with the constructor that Json.NET chooses. That gives the initial values
/// of the members that are not stored. The stored ones are assigned afterwards.</summary>
internal sealed partial class ObjectMaker
{
    private readonly Type _type;
    private readonly StateMember[] _members;
    private readonly StateMember?[] _parameters;
    private readonly JsonPropertyCollection _declaredParameters;
    private readonly Func<object>? _create;
    private readonly ObjectConstructor<object>? _override;
    private readonly MethodInvoker? _constructor;
    private readonly Action<Type, Exception>? _warn;
    private readonly Lazy<object?> _sample;
    private readonly bool _needsTwin, _onlyStores;
    private readonly Lazy<ConditionalWeakTable<object, List<StateMember>>?> _assigned;

    /// <param name="warn">Hears of a constructor that throws. Null for a trial, which then fails.</param>
    public ObjectMaker(JsonObjectContract contract, StateMember[] members, Action<Type, Exception>? warn)
    {
        (_type, _members, _warn) = (contract.CreatedType, members, warn);
        (_create, _override, _declaredParameters) = (contract.DefaultCreator, contract.OverrideCreator, contract.CreatorParameters);
        UsesParameters = StateContracts.UsesParameters(contract);
        // Json.NET matches a parameter to a member's name in JSON, or else to that in C#.
        _parameters = [.. contract.CreatorParameters.Where(_ => UsesParameters).Select(one => one.PropertyName!).Select(name =>
            Array.Find(members, member => member.Property == contract.Properties.GetClosestMatchProperty(name))
            ?? Array.Find(members, member => name.Equals(member.Property.UnderlyingName, StringComparison.OrdinalIgnoreCase)))];
        FieldInfo[] objects = Array.FindAll(MemberIds.FieldsOf(_type),
            field => !field.FieldType.IsValueType && field.FieldType != typeof(string));
        PrivateFields = Array.FindAll(objects, field => !IsOf(field, member => member is { CanAssign: true, IsHidden: false }));
        HasUnstoredObjects = objects.Any(field => !IsOf(field, member => member.CanAssign));
        bool hasUnserialized = objects.Any(field => !IsOf(field, member => member is { CanAssign: true, IsSerialized: true }));
        _needsTwin = members.Except(_parameters)
            .Any(member => member!.MayFill && (hasUnserialized || (member.CanAssign && !member.IsPlainCollection)));
        HasIds = members.Any(member => member.IsSerialized);
        _assigned = new(() => !IsTrial && members.Any(member => member.IsFacade) ? [] : null);
        _sample = new(() => ApplicationCode.ResultOf(() => UsesParameters ? Construct(Begin(), []) : Begin()));
        if (!UsesParameters || _type.IsValueType || _type.IsAbstract) return;
        ConstructorInfo? constructor = _override is null ? _type.GetConstructors()[0]
            : Array.Find(_type.GetConstructors(StateContracts.Declared), one => one.IsDefined(typeof(JsonConstructorAttribute)));
        _constructor = constructor is null ? null : MethodInvoker.Create(constructor);
        _onlyStores = _type.BaseType == typeof(object)
            && OnlyStores().IsMatch(Convert.ToHexString(constructor?.GetMethodBody()?.GetILAsByteArray() ?? []));
    }

    public bool UsesParameters { get; }

    /// <summary>The fields whose objects may be stored only through a getter.</summary>
    public FieldInfo[] PrivateFields { get; }

    public bool HasIds { get; }

    public bool HasUnstoredObjects { get; }

    /// <summary>An instance that is never read into. It shows the initial objects. Null if the constructor throws, or needs
    /// arguments.</summary>
    public object? Sample => _parameters is [] ? _sample.Value : null;

    private bool IsTrial => _warn is null;

    /// <summary>The position of the parameter that gets the member's value, or -1.</summary>
    public int ParameterOf(StateMember member) => Array.IndexOf(_parameters, member);

    /// <summary>The members of an object that Json.NET has read so far; null unless a facade could change them.
    /// </summary>
    public List<StateMember>? AssignedOf(object target) => _assigned.Value?.GetOrCreateValue(target);

    public object?[] NewArguments() => new object?[_parameters.Length];

    /// <summary>An object that needs arguments exists before its constructor has run, so that they can refer to it. A
    /// class without a usable constructor is made without any, as Orleans does.</summary>
    public object Begin()
    {
        if (UsesParameters || _create is null) return RuntimeHelpers.GetUninitializedObject(_type);
        (object? twin, object made) = (_needsTwin ? _create() : null, _create());
        OwnObjects.Add(made, twin);
        return made;
    }

    /// <param name="arguments">Null stands for zero too.</param>
    /// <returns>The object, which is a new one for a struct.</returns>
    public object Construct(object begun, object?[] arguments)
    {
        SavedValues? saved =
            _onlyStores || IsTrial || arguments.All(one => one is null or IConvertible) ? null : new(arguments, begun);
        // This read may be kept, so a twin must leave no trace. Without one, no initial object is filled.
        object? twin = _needsTwin && saved?.UndoesAll != false ? Begin() : null;
        if (twin is not null) Run(ref twin, arguments, saved);
        if (Run(ref begun, arguments, saved) is { } failure) Recover(begun, arguments, failure);
        OwnObjects.Add(begun, twin);
        if (saved is not null) KeptCollections.Reserve(CollectionsOf(begun).Where(saved.Objects.Contains));
        return begun;
    }

    /// <summary>For Json.NET, which does not set the members that it has passed to the constructor.</summary>
    public object ConstructAndAssign(object?[] arguments)
    {
        // Json.NET does not check the type behind a $ref.
        foreach ((JsonProperty parameter, StateMember? member, object? value) in _declaredParameters.Zip(_parameters, arguments))
        {
            if (value is null or ValueType || parameter.PropertyType!.IsInstanceOfType(value)
                || member?.Type.IsInstanceOfType(value) == true) continue;
            throw new JsonSerializationException($"'{parameter.PropertyName}' of {_type} cannot hold the stored {value.GetType()}.");
        }
        object made = Construct(Begin(), arguments);
        if (IsTrial) return made;
        foreach ((StateMember? member, object? value) in _parameters.Zip(arguments))
        {
            if (member?.Type.IsInstanceOfType(value) != true) continue;
            member.Overwrite(made, value, arguments);
            AssignedOf(made)?.Add(member);
        }
        return made;
    }

    /// <summary>Another object from the same arguments, which is incomplete if the constructor throws.</summary>
    /// <remarks>Only for a read that is discarded: the arguments' unstored fields may refer to it afterwards.</remarks>
    public object TwinOf(object target, object?[] arguments)
    {
        object twin = Begin();
        Run(ref twin, arguments, new(arguments, except: target));
        return twin;
    }

    /// <summary>The comparer that a member gets even if the state does not hold it.</summary>
    public object? InitialComparerOf(StateMember member) =>
        ApplicationCode.ResultOf(() => member.Get(UsesParameters ? Invoke(Begin(), NewArguments()) : Begin())) is { } initial
            ? Comparers.OwnOf(initial)
            : null;

    /// <summary>The object that a read makes if the stored one has no members. Null if the constructor throws.
    /// </summary>
    public object? TryMakeInitial() => ApplicationCode.ResultOf(() =>
        UsesParameters ? Invoke(Begin(), [.. _parameters.Select(member => member?.ParameterDefault)]) : Begin());

    /// <summary>Whether a struct's constructor turns default arguments into a stored member that is not zero.</summary>
    public bool SetsInitialValues() => UsesParameters && ApplicationCode.ResultOf(() =>
    {
        (object zero, object made) = (Begin(), Invoke(Begin(), NewArguments()));
        return _members.Any(member => member.CanAssign && member.HasField
            && !StructValues.HaveSameFields(member.Get(zero), member.Get(made)));
    });

    /// <summary>The IL of a record's constructor: ldarg.0, ldarg and stfld for each parameter, and the base call.</summary>
    [GeneratedRegex("^(02(0[345]|0E..)7D.{8})*0228.{8}(00)*2A$")]
    private static partial Regex OnlyStores();

    private bool IsOf(FieldInfo field, Func<StateMember, bool> counts) => _members.Any(member => counts(member)
        && (member.Field?.Equals(field) ?? MemberIds.IsBehind(field, member.Property.UnderlyingName)));

    /// <summary>The collections in the members that the constructor has got.</summary>
    private IEnumerable<object> CollectionsOf(object target) => _parameters.Where(member => member is { CanAssign: true })
        .Select(member => ApplicationCode.ResultOf(() => member!.Get(target))).OfType<System.Collections.IEnumerable>();

    private object Invoke(object begun, object?[] arguments)
    {
        _constructor?.Invoke(begun, arguments.AsSpan());
        return _constructor is null ? _override!([.. arguments]) : begun;
    }

    private Exception? Run(ref object target, object?[] arguments, SavedValues? saved)
    {
        object made = target;
        Exception? failure = ApplicationCode.FailureOf(() => made = Invoke(made, arguments));
        saved?.Restore();
        target = made;
        return failure;
    }

    /// <summary>Continues without the rest of the constructor, unless a stored value would be lost.</summary>
    private void Recover(object target, object?[] arguments, Exception failure)
    {
        if (IsTrial) throw new JsonSerializationException($"The constructor of {_type} throws.", failure);
        foreach (StateMember getter in _members.Where(member => !member.CanAssign))
        {
            object? value = ParameterOf(getter) is >= 0 and int position ? arguments[position] : null;
            if (Array.Find(_members, member => member is { CanAssign: true, Field: { } field }
                && MemberIds.IsBehind(field, getter.Property.UnderlyingName)) is { } hidden)
            {
                // Rows of 0.2.0 and of other providers lack the private member.
                if (hidden.Type.IsInstanceOfType(value)) hidden.Set(target, value);
            }
            else if (!Equals(value ?? getter.Default, getter.Default) || PrivateFields.Any(field => field.FieldType.IsAssignableTo(getter.Type)
                && field.GetValue(target) is null && !IsOf(field, member => member.CanAssign)))
            {
                throw new JsonSerializationException($"Only the constructor of {_type} can set "
                    + $"'{getter.Property.UnderlyingName}', and it throws: {failure.Message}", failure);
            }
        }
        _warn!(_type, failure);
    }
}
