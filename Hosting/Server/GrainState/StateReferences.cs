using System.Reflection;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>
/// A state that is put back becomes a new object. A grain that has kept the old one, or a part of it, would go on
/// changing something that is never stored.
/// </summary>
internal static class StateReferences
{
    /// <summary>
    /// Whether the grain has a field that holds neither a plain value, nor a service, nor an object of Orleans.
    /// </summary>
    public static bool MayBeKeptBy(object grain)
    {
        ParameterInfo[] injected = [.. grain.GetType().GetConstructors().SelectMany(one => one.GetParameters())];
        return MemberIds.FieldsOf(grain.GetType()).Where(field => MemberIds.IsOwn(field.DeclaringType!))
            .Select(field => field.GetValue(grain)).OfType<object>()
            .Any(value => value is not (IAddressable or Microsoft.Extensions.Logging.ILogger)
                && MayRefer(value.GetType())
                && !Array.Exists(injected, parameter => parameter.ParameterType.IsInstanceOfType(value)));
    }

    private static bool MayRefer(Type type) => type != typeof(string) && !type.IsPrimitive
        && !type.Assembly.IsDefined(typeof(Metadata.FrameworkPartAttribute))
        && (!type.IsValueType || Array.Exists(MemberIds.FieldsOf(type), field => MayRefer(field.FieldType)));
}
