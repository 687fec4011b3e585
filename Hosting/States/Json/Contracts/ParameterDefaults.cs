using System.Reflection;
using System.Runtime.CompilerServices;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Finds the default value that a constructor declares for a member, as in <c>int Limit = 100</c>.</summary>
internal static class ParameterDefaults
{
    /// <returns>Null if the member has no parameter with a default, or if that default is zero or null.</returns>
    public static object? Of(JsonObjectContract owner, JsonProperty member)
    {
        int position = StateContracts.ParameterOf(owner, member);
        if (position < 0) return null;

        string?[] names = [.. owner.CreatorParameters.Select(one => one.UnderlyingName)];
        ParameterInfo[]? parameters = owner.CreatedType.GetConstructors(StateContracts.Declared)
            .Select(constructor => constructor.GetParameters())
            .FirstOrDefault(all => all.Select(one => one.Name).SequenceEqual(names));
        if (parameters?[position] is not { HasDefaultValue: true, DefaultValue: { } value } parameter) return null;

        Type? nullable = Nullable.GetUnderlyingType(parameter.ParameterType);
        // Reflection returns the number of a nullable enum.
        if (nullable is { IsEnum: true }) value = Enum.ToObject(nullable, value);
        bool isZero = nullable is null && parameter.ParameterType.IsValueType
            && value.Equals(RuntimeHelpers.GetUninitializedObject(parameter.ParameterType));
        return isZero || !member.PropertyType!.IsInstanceOfType(value) ? null : value;
    }
}
