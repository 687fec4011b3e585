using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Creates the objects of one class, with the constructor that Json.NET chooses. Orleans calls none that has
/// parameters, but the members that a state lacks need their initial values.</summary>
internal sealed partial class ObjectMaker
{
    // For an object that is filled: its counterpart in a second state. No constructor that we could call has made them.
    private static readonly ConditionalWeakTable<object, object> s_seconds = [];

    // For the objects that Json.NET is reading.
    private readonly ConditionalWeakTable<object, Construction> _constructions = [];
    private readonly JsonObjectContract _contract;
    private readonly MethodInvoker? _constructor;
    private readonly ObjectConstructor<object>? _createStruct;

    public ObjectMaker(JsonObjectContract contract)
    {
        (_contract, _createStruct) = (contract, contract.OverrideCreator);
        UsesParameters = StateContracts.UsesParameters(contract);
        if (!UsesParameters) return;
        Type type = contract.CreatedType;
        ConstructorInfo chosen = Array.Find(type.GetConstructors(StateContracts.Declared),
            one => one.IsDefined(typeof(JsonConstructorAttribute))) ?? type.GetConstructors()[0];
        _constructor = type.IsValueType ? null : MethodInvoker.Create(chosen);
        MayChangeArguments = !OnlyStores().IsMatch(Convert.ToHexString(chosen.GetMethodBody()?.GetILAsByteArray() ?? []));
    }

    public bool UsesParameters { get; }

    public bool MayChangeArguments { get; }

    public bool HasConstructor => UsesParameters || _contract.DefaultCreator is not null;

    public static void Pair(object filled, object second) => s_seconds.AddOrUpdate(filled, second);

    public static bool IsPaired(object target) => s_seconds.TryGetValue(target, out _);

    public object?[] NewArguments() => new object?[_contract.CreatorParameters.Count];

    /// <summary>An object that needs arguments exists before its constructor has run, so that they can refer to it. A
    /// class without a usable constructor is made without any, as Orleans does.</summary>
    public object Begin() => UsesParameters || _contract.DefaultCreator is null
        ? RuntimeHelpers.GetUninitializedObject(_contract.CreatedType)
        : _contract.DefaultCreator();

    /// <returns>What the constructor has thrown. The object keeps the initial values that it had by then.</returns>
    public Exception? Construct(ref object begun, object?[] arguments)
    {
        try
        {
            if (_constructor is null) begun = _createStruct!(arguments);
            else _constructor.Invoke(begun, arguments.AsSpan());
            return null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return failure;
        }
    }

    /// <returns>Null if a constructor without parameters throws.</returns>
    public object? NewBlank(object?[] arguments, out Exception? failure)
    {
        try
        {
            object blank = Begin();
            failure = UsesParameters ? Construct(ref blank, arguments) : null;
            return blank;
        }
        catch (Exception thrown) when (thrown is not OutOfMemoryException)
        {
            failure = thrown;
            return null;
        }
    }

    /// <summary>A second instance, with the numbers and strings among the target's arguments and members.</summary>
    /// <param name="sharesObjects">Passes the other arguments too, which the constructor may then change.</param>
    /// <param name="failure">What the constructor has thrown, unless it has thrown for the target too.</param>
    public object? NewLike(object target, bool sharesObjects, out Exception? failure)
    {
        failure = null;
        if (!s_seconds.TryGetValue(target, out object? second))
        {
            _constructions.TryGetValue(target, out Construction? made);
            second = NewBlank(Array.ConvertAll(made?.Arguments ?? NewArguments(),
                value => sharesObjects || value is ValueType or string ? value : null), out failure);
            if (UsesParameters && made is not { Failure: null }) failure = null;
        }
        if (second?.GetType() != target.GetType()) return null;
        try
        {
            foreach (SerializationCallback callback in _contract.OnDeserializingCallbacks) callback(second, default);
            foreach (JsonProperty member in _contract.Properties)
            {
                if (member.ValueProvider is StateMember { CanAssign: true } stored && stored.Peek(target) is { } value
                    && value is ValueType or string && !value.Equals(stored.Peek(second))) stored.Assign(second, value);
            }
        }
        catch (Exception thrown) when (thrown is not OutOfMemoryException)
        {
            // A setter may need the members that the second instance lacks. Its initial objects still count.
        }
        return second;
    }

    /// <summary>For Json.NET, which assigns no member that it has passed to the constructor.</summary>
    /// <param name="isTrial">Lets the constructor decide.</param>
    public object ConstructAndAssign(object?[] arguments, bool isTrial)
    {
        object made = Begin();
        Exception? failure = Construct(ref made, arguments);
        _constructions.Add(made, new(arguments, failure));
        if (isTrial) return failure is null ? made : throw failure;
        foreach ((JsonProperty parameter, object? value) in _contract.CreatorParameters.Zip(arguments))
            if (TakerOf(parameter, value) is { } member) member.Overwrite(made, value, wasArgument: failure is null);
        return made;
    }

    /// <summary>What the constructor has thrown for an object that Json.NET is reading.</summary>
    public Exception? FailureOf(object target) => _constructions.TryGetValue(target, out Construction? made) ? made.Failure : null;

    /// <summary>For Json.NET, after the last member: refuses an object whose failed constructor has lost a value.</summary>
    public void Finish(object made, Action<Type, Exception> warn)
    {
        if (!_constructions.Remove(made, out Construction? construction) || construction.Failure is not { } failure) return;
        foreach ((JsonProperty parameter, object? value) in _contract.CreatorParameters.Zip(construction.Arguments))
        {
            if (value is not null && TakerOf(parameter, value) is null
                && !ObjectFields.AreAlike((MemberOf(parameter)?.ValueProvider as StateMember)?.Peek(made), value))
                throw Refuse(parameter.PropertyName!, failure);
        }
        warn(_contract.CreatedType, failure);
    }

    public JsonSerializationException Refuse(string member, Exception failure) =>
        new($"Only the constructor of {_contract.CreatedType} can set '{member}', and it throws. {failure.Message}", failure);

    /// <summary>The IL of a plain record's constructor: <c>ldarg.0, ldarg.N, stfld</c> for each parameter, and then
    /// <c>base()</c>.</summary>
    [GeneratedRegex("^(02(0[345]|0E..)7D.{8})*(0228.{8})?(00)*2A$")]
    private static partial Regex OnlyStores();

    private JsonProperty? MemberOf(JsonProperty parameter) =>
        _contract.Properties.GetClosestMatchProperty(parameter.PropertyName!) ?? _contract.Properties.FirstOrDefault(one =>
            string.Equals(one.UnderlyingName, parameter.PropertyName, StringComparison.OrdinalIgnoreCase));

    private StateMember? TakerOf(JsonProperty parameter, object? value) =>
        MemberOf(parameter) is { ValueProvider: StateMember { CanAssign: true } stored } member
        && member.PropertyType!.IsInstanceOfType(value) ? stored : null;

    private sealed record Construction(object?[] Arguments, Exception? Failure);
}
