using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// An extra JSON member, such as <c>"$defaults":"Active,Plan"</c>, that names the members which are zero, false or
/// null. Orleans' settings leave those out, so they would read back as the class's initial values.
/// </summary>
/// <remarks>Writing the values themselves would not do: Orleans' converters, such as those of grain references and
/// addresses, cannot read null, and silos of 0.2.0 must be able to read the state.</remarks>
internal sealed class DefaultsMember((JsonProperty Member, object? Default)[] members) : IValueProvider
{
    public static JsonProperty Create(Type type, IEnumerable<JsonProperty> members) => new()
    {
        PropertyName = "$defaults",
        PropertyType = typeof(string),
        DeclaringType = type,
        Readable = true,
        Writable = true,
        Order = int.MaxValue,
        NullValueHandling = NullValueHandling.Ignore,
        ValueProvider = new DefaultsMember([.. members
            .Where(member => member is { Ignored: false, Readable: true, Writable: true })
            .Select(member =>
                (member, member.PropertyType!.IsValueType ? Activator.CreateInstance(member.PropertyType) : null))]),
    };

    public object? GetValue(object target)
    {
        string? names = null;
        foreach ((JsonProperty member, object? defaultValue) in members)
        {
            if (member.ShouldSerialize?.Invoke(target) == false || member.GetIsSpecified?.Invoke(target) == false)
                continue;
            if (Equals(member.ValueProvider!.GetValue(target), defaultValue))
                names = names is null ? member.PropertyName : $"{names},{member.PropertyName}";
        }
        return names;
    }

    public void SetValue(object target, object? value)
    {
        string names = $",{value},";
        foreach ((JsonProperty member, object? defaultValue) in members)
        {
            var stored = (StateMember)member.ValueProvider!;
            // The setter may refuse null, so it is called only if needed.
            if (names.Contains($",{member.PropertyName},", StringComparison.Ordinal)
                && !Equals(stored.GetCurrentValue(target), defaultValue))
                stored.SetValue(target, defaultValue);
        }
    }
}
