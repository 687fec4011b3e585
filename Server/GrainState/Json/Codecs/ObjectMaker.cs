using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Creates the objects of one class, with the constructor that Json.NET chooses.</summary>
internal sealed class ObjectMaker
{
    private readonly JsonObjectContract _contract;
    private readonly MethodInvoker? _constructor;

    public ObjectMaker(JsonObjectContract contract)
    {
        (_contract, UsesParameters) = (contract, StateContracts.UsesParameters(contract));
        Type type = contract.CreatedType;
        if (!UsesParameters || type.IsValueType) return;
        _constructor = MethodInvoker.Create(Array.Find(type.GetConstructors(StateContracts.Declared),
            one => one.IsDefined(typeof(JsonConstructorAttribute))) ?? type.GetConstructors()[0]);
    }

    public bool UsesParameters { get; }

    public object?[] NewArguments() => new object?[_contract.CreatorParameters.Count];

    /// <summary>An object that needs arguments exists before its constructor has run, so that they can refer to it. A
    /// class without a usable constructor is made without any, as Orleans does.</summary>
    public object Begin() => UsesParameters || _contract.DefaultCreator is null
        ? RuntimeHelpers.GetUninitializedObject(_contract.CreatedType)
        : _contract.DefaultCreator();

    /// <returns>The object, which is a new one for a struct.</returns>
    public object Construct(object begun, object?[] arguments)
    {
        if (_constructor is null) return _contract.OverrideCreator!(arguments);
        _constructor.Invoke(begun, arguments.AsSpan());
        return begun;
    }

    /// <summary>The comparer that a member gets even if the state does not hold it.</summary>
    public object? InitialComparerOf(MemberCodec member)
    {
        try
        {
            object blank = UsesParameters ? Construct(Begin(), NewArguments()) : Begin();
            return ((StateMember)member.Property.ValueProvider!).GetCurrentValue(blank) is { } initial
                ? Comparers.OwnOf(initial)
                : null;
        }
#pragma warning disable CA1031 // A constructor may refuse empty arguments in any way.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }
}
