using System.Reflection;

namespace Orleans.Raft.Seeds;

/// <summary>A private name of Orleans that this product depends on. Any version of Orleans may change it.</summary>
/// <param name="Type">The type's full name and its assembly.</param>
/// <param name="Signature">A member, as <c>Type name</c> or <c>Type name(Type, Type)</c>; null if only the type counts.
/// </param>
internal sealed record OrleansTie(string Type, string? Signature = null)
{
    public const string TestedVersions = "10.4.2";

    private const BindingFlags All =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private MemberInfo? _found;

    /// <summary>Null if the loaded version of Orleans lacks it.</summary>
    public MemberInfo? Member => _found ??= System.Type.GetType(Type) is var type && Signature is null
        ? type
        : type?.GetMembers(All).FirstOrDefault(member => SignatureOf(member) == Signature);

    /// <summary>A check for the host's start, which refuses an Orleans that lacks one of the ties.</summary>
    public static IConfigurationValidator CheckOf(IEnumerable<OrleansTie> ties) => new Check(ties);

    /// <summary>Calls the method. Its exceptions are not wrapped.</summary>
    public object? Call(object target, params object?[] arguments) =>
        ((MethodInfo)Member!).Invoke(target, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null);

    private static string? SignatureOf(MemberInfo member) => member switch
    {
        FieldInfo field => $"{field.FieldType.Name} {field.Name}",
        PropertyInfo property => $"{property.PropertyType.Name} {property.Name}",
        MethodInfo method => $"{method.ReturnType.Name} {method.Name}("
            + $"{string.Join(", ", method.GetParameters().Select(parameter => parameter.ParameterType.Name))})",
        _ => null,
    };

    private sealed class Check(IEnumerable<OrleansTie> ties) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            string[] missing = [.. ties.Where(tie => tie.Member is null)
                .Select(tie => tie.Signature is null ? tie.Type : $"{tie.Signature} in {tie.Type}")];
            if (missing.Length == 0) return;
            string? loaded =
                typeof(IClusterClient).Assembly.GetCustomAttribute<AssemblyFileVersionAttribute>()?.Version;
            throw new OrleansConfigurationException("This version of Orleans.Raft does not work with Orleans "
                + $"{loaded}. It was tested with Orleans {TestedVersions}; use that, or a newer Orleans.Raft. These "
                + $"parts of Orleans have changed: {string.Join("; ", missing)}.");
        }
    }
}
