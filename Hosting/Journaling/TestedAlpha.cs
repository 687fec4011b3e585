using System.Reflection;

namespace Orleans.Raft.Journaling;

/// <summary>
/// Orleans' journaling is alpha, so any version may change what it expects of a storage. The package's dependency names
/// one version, but an application's own reference overrides that with only a warning.
/// </summary>
internal static class TestedAlpha
{
    public const string Version = "10.4.2-alpha.1";

    /// <exception cref="OrleansConfigurationException">One of the assemblies has another version.</exception>
    public static void Require(params Assembly[] assemblies)
    {
        foreach (Assembly assembly in assemblies)
        {
            // The commit follows the version.
            string? loaded = assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion
                .Split('+', ' ')[0].TrimEnd('.');
            if (loaded != Version)
                throw new OrleansConfigurationException("Orleans.Raft.Journaling was tested only with version "
                    + $"{Version} of {assembly.GetName().Name}, and this application has {loaded}. Reference the "
                    + "tested version, or use a newer Orleans.Raft.");
        }
    }
}
