using Microsoft.Extensions.Configuration;

namespace Orleans.Raft.Common;

/// <summary>A section of the configuration that chooses one of our providers, such as <c>Orleans:Clustering</c>.</summary>
internal static class ProviderSection
{
    /// <summary>The value of the key <c>ProviderType</c> that chooses our provider.</summary>
    public const string Type = "OrleansRaft";

    /// <summary>
    /// Refuses keys that the provider does not read. If <c>Seeds</c> were put here and ignored, the silo would form a
    /// cluster of its own. An empty key passes, because that is how one source of settings clears another's key.
    /// </summary>
    public static void RefuseKeysExcept(this IConfigurationSection section, params string[] keys)
    {
        string[] known = ["ProviderType", .. keys];
        if (section.GetChildren().FirstOrDefault(setting => !string.IsNullOrEmpty(setting.ReadList())
            && !known.Contains(setting.Key, StringComparer.OrdinalIgnoreCase)) is { } unknown)
            throw new OrleansConfigurationException($"{unknown.Path} is not a setting; {section.Path} takes only "
                + $"{string.Join(", ", known)}. Seeds and the store's other settings belong in the section OrleansRaft.");
    }
}
