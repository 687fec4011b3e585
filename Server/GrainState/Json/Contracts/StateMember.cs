using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// One member of a state that is being read. Json.NET fills the object that <see cref="GetValue"/> returns, and makes a
/// new one if that is null. A new one is usually right, because an initial value may be shared or of another class.
/// </summary>
/// <param name="hasPublicSetter">Whether <paramref name="inner"/> can set the member.</param>
/// <param name="hiddenSetter">Sets the member otherwise; null if the member is computed.</param>
/// <param name="isSetAfterConstructor">Whether the class is made by a constructor with parameters. Json.NET then adds
/// to an existing collection without letting <see cref="StateContracts"/> clear it.</param>
internal sealed class StateMember(IValueProvider inner, bool hasPublicSetter, Action<object, object?>? hiddenSetter,
    bool isSetAfterConstructor) : IValueProvider
{
    private static readonly ConcurrentDictionary<Type, bool> s_isMutable = new();
    private static readonly ConcurrentDictionary<Type, bool> s_canCreate = new();

    public static bool HasItems(object collection) => ((IEnumerable)collection).Cast<object>().Any();

    public object? GetCurrentValue(object target) => inner.GetValue(target);

    public object? GetValue(object target) => inner.GetValue(target) is { } initial && Keeps(initial) ? initial : null;

    public void SetValue(object target, object? value)
    {
        // Here Json.NET has made a new collection without asking for the initial one.
        if (isSetAfterConstructor && value is IEnumerable && inner.GetValue(target) is { } initial
            && initial.GetType() == value.GetType() && Comparers.OwnOf(initial) is { } comparer
            && Comparers.OwnOf(value) is null
            && value.GetType().GetConstructor([value.GetType(), comparer.GetType()]) is { } copy)
        {
            value = copy.Invoke([value, comparer]);
        }
        if (hiddenSetter is null) inner.SetValue(target, value);
        else hiddenSetter(target, value);
    }

    /// <summary>Without a public setter, the class may rely on the identity of the object that it has made.</summary>
    private bool Keeps(object initial) => initial switch
    {
        ValueType or string => false,
        IEnumerable when isSetAfterConstructor => !HasItems(initial),
        IEnumerable => !hasPublicSetter || Comparers.OwnOf(initial) is not null,
        _ => (!hasPublicSetter || !s_canCreate.GetOrAdd(initial.GetType(), StateContracts.CanCreate))
            && s_isMutable.GetOrAdd(initial.GetType(), IsMutable),
    };

    /// <summary>An immutable object is never filled, because other states may share it.</summary>
    private static bool IsMutable(Type type) =>
        type.GetMembers(BindingFlags.Instance | BindingFlags.Public).Any(member => member switch
        {
            FieldInfo field => !field.IsInitOnly,
            PropertyInfo { SetMethod: { IsPublic: true } setter } =>
                setter.ReturnParameter.GetRequiredCustomModifiers() is [], // An init accessor has a modifier.
            ConstructorInfo constructor => constructor.GetParameters() is [] && type.GetMethod("<Clone>$") is null,
            _ => false,
        });
}
