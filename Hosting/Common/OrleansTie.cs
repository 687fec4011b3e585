using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Common;

/// <summary>A name of Orleans that this product depends on, and that any version may change. Most are private.</summary>
/// <param name="Type">The type's full name and its assembly.</param>
/// <param name="Signature">A member, as <c>Type name</c> or <c>Type name(Type, Type)</c>; null if only the type counts.
/// </param>
/// <param name="WithoutIt">What changes if Orleans lacks the name; null if a host must not start then.</param>
internal sealed partial record OrleansTie(string Type, string? Signature = null, string? WithoutIt = null)
{
    public const string TestedVersions = "10.4.2";

    private const BindingFlags All =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private MemberInfo? _found;

    /// <summary>Null if the loaded version of Orleans lacks it.</summary>
    public MemberInfo? Member => _found ??= System.Type.GetType(Type) is var type && Signature is null
        ? type
        : type?.GetMembers(All).FirstOrDefault(member => SignatureOf(member) == Signature);

    /// <summary>A check for the host's start, which refuses an Orleans that lacks a needed tie, and warns of other missing ones.</summary>
    public static Func<IServiceProvider, IConfigurationValidator> CheckOf(IEnumerable<OrleansTie> ties) =>
        services => new Check(ties, services.GetRequiredService<ILogger<OrleansTie>>());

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

    internal sealed partial class Check(IEnumerable<OrleansTie> ties, ILogger logger) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            foreach (IGrouping<string?, OrleansTie> missing in ties.Where(tie => tie.Member is null).GroupBy(tie => tie.WithoutIt))
            {
                string parts = string.Join("; ", missing.Select(tie => tie.Signature is null ? tie.Type : $"{tie.Signature} in {tie.Type}"));
                string? loaded = typeof(IClusterClient).Assembly.GetCustomAttribute<AssemblyFileVersionAttribute>()?.Version;
                if (missing.Key is not { } effect)
                    throw new OrleansConfigurationException("This version of Orleans.Raft does not work with Orleans "
                        + $"{loaded}. It was tested with Orleans {TestedVersions}; use that, or a newer Orleans.Raft. These "
                        + $"parts of Orleans have changed: {parts}.");
                LogMissing(logger, loaded, effect, parts);
            }
        }

        [LoggerMessage(661, LogLevel.Warning, "With Orleans {Loaded}, {Effect}. Use Orleans " + TestedVersions
            + ", or a newer Orleans.Raft. These parts of Orleans have changed: {Parts}.")]
        private static partial void LogMissing(ILogger logger, string? loaded, string effect, string parts);
    }
}
