namespace Orleans.Raft.Common;

/// <summary>The section of the configuration that has the settings of silos and clients.</summary>
internal static class SettingsSection
{
    public const string Name = "OrleansRaft";

    /// <summary>The message for a setting that breaks a rule.</summary>
    public static string Describe(string key, object? value, string rule) =>
        $"{Name}:{key} is '{value}'; it must be {rule}.";
}
