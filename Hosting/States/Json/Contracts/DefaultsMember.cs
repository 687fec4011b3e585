using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>
/// An extra JSON member, such as <c>"$defaults":"Active,$null,Plan"</c>, that names the members which are zero or false,
/// and then those which are null. Orleans' settings leave them out, so they would read back as initial values.
/// </summary>
/// <remarks>Writing the values themselves would not do: Orleans' converters, such as those of grain references and
/// addresses, cannot read null, and Orleans' own serializer must be able to read the state.</remarks>
internal sealed class DefaultsMember(StateMember[] members) : IValueProvider
{
    /// <summary>Ends the zeros. The lists of 0.3.0 and 0.4.0 lack it.</summary>
    public const string Nulls = "$null";

    public static ReadOnlySpan<byte> Utf8Nulls => "$null"u8;

    public static JsonProperty Create(Type type, StateMember[] members) => new()
    {
        PropertyName = "$defaults",
        PropertyType = typeof(string),
        DeclaringType = type,
        Readable = true,
        Writable = true,
        Order = int.MaxValue,
        NullValueHandling = NullValueHandling.Ignore,
        ValueProvider = new DefaultsMember(Array.FindAll(members, member => member.CanAssign && member.Property.Readable)),
    };

    public static string Join(ILookup<bool, string> namesByIsZero) =>
        string.Join(',', [.. namesByIsZero[true], Nulls, .. namesByIsZero[false]]);

    public object? GetValue(object target) => members
        .Where(member =>
            member.IsWanted?.Invoke(target) != false && member.Property.GetIsSpecified?.Invoke(target) != false
            && StructValues.HaveSameFields(member.Get(target), member.Default))
        .ToLookup(member => member.DefaultIsZero, member => member.Property.PropertyName!) is { Count: > 0 } names
            ? Join(names)
            : null;

    public void SetValue(object target, object? value)
    {
        string names = $",{value},";
        foreach (StateMember member in members.OrderBy(member => member.IsFacade))
        {
            int position = names.IndexOf($",{member.Property.PropertyName},", StringComparison.Ordinal);
            if (position >= 0)
                member.Take(target, member.DefaultOf(position < names.IndexOf(Nulls, StringComparison.Ordinal)));
        }
    }
}
