using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// An extra JSON member, such as <c>"$defaults":"Active,$null,Plan"</c>, that names the members which are zero or false,
/// and then those which are null. Orleans' settings leave them out, so they would read back as the initial values.
/// </summary>
/// <remarks>Writing the values themselves would not do: Orleans' converters, such as those of grain references and
/// addresses, cannot read null, and silos of 0.2.0 must be able to read the state.</remarks>
internal sealed class DefaultsMember((JsonProperty Member, object? Default)[] members) : IValueProvider
{
    /// <summary>Versions up to 0.4.0 skip this name, and do not write it.</summary>
    public const string Nulls = "$null";

    public static bool CanName(JsonProperty member) => member is { Ignored: false, Readable: true }
        and ({ Writable: true } or { ValueProvider: StateMember { IsRestored: true } });

    public static object? ZeroOf(Type type) =>
        type.IsValueType ? Activator.CreateInstance(Nullable.GetUnderlyingType(type) ?? type) : null;

    public static JsonProperty Create(Type type, IEnumerable<JsonProperty> members) => new()
    {
        PropertyName = "$defaults",
        PropertyType = typeof(string),
        DeclaringType = type,
        Readable = true,
        Writable = true,
        Order = int.MaxValue,
        NullValueHandling = NullValueHandling.Ignore,
        ValueProvider = new DefaultsMember([.. members.Where(CanName)
            .Select(member =>
                (member, member.PropertyType!.IsValueType ? Activator.CreateInstance(member.PropertyType) : null))]),
    };

    public object? GetValue(object target)
    {
        (string zeros, string nulls) = ("", "");
        foreach ((JsonProperty member, object? defaultValue) in members)
        {
            if (member.ShouldSerialize?.Invoke(target) == false || member.GetIsSpecified?.Invoke(target) == false)
                continue;
            if (!Equals(((StateMember)member.ValueProvider!).Get(target), defaultValue)) continue;
            if (defaultValue is null) nulls += $",{member.PropertyName}";
            else zeros += $"{member.PropertyName},";
        }
        return zeros + nulls == "" ? null : zeros + Nulls + nulls;
    }

    public void SetValue(object target, object? value)
    {
        string[] names = $"{value}".Split(',');
        foreach ((JsonProperty member, object? defaultValue) in members)
        {
            var stored = (StateMember)member.ValueProvider!;
            if (Array.IndexOf(names, member.PropertyName) is not (>= 0 and int position)) continue;
            object? read = position < Array.IndexOf(names, Nulls) ? ZeroOf(member.PropertyType!) : defaultValue;
            // The setter may refuse null, so it is called only if needed.
            if (!stored.RunsCode || !Equals(stored.Peek(target), read)) stored.Assign(target, read);
        }
    }
}
