using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.States;

/// <summary>What a rehearsal is asked to do. Only the configuration and the command line set this.</summary>
/// <param name="Source">A destination of backups, or one backup.</param>
internal sealed record RehearsalSettings(string Source)
{
    public const string SourceKey = "Rehearse", AcceptKey = "RehearseAccept", ValuesKey = "RehearseShowValues";

    public static readonly IReadOnlyList<string> Keys = [SourceKey, AcceptKey, ValuesKey];

    /// <summary>The names of the findings that are intended.</summary>
    public string[] Accepted { get; init; } = [];

    public bool ShowsValues { get; init; }

    /// <summary>Why the rehearsal cannot run; null if the settings are valid.</summary>
    public string? Problem { get; init; }

    /// <summary>A program may not pass its arguments to the configuration, and that skips a last argument without a
    /// value. It would then start a silo with production's settings, so the arguments are read here too.</summary>
    /// <returns>Null unless a rehearsal is asked for.</returns>
    public static RehearsalSettings? Read(IConfiguration configuration, IReadOnlyList<string> arguments)
    {
        // The other two may stay in a deployment's configuration. As arguments, they show that a rehearsal is meant.
        string? source = ValueOf(SourceKey) ?? ((ArgumentOf(AcceptKey) ?? ArgumentOf(ValuesKey)) is null ? null : "");
        if (source is null) return null;
        (string values, bool showsValues) = (ValueOf(ValuesKey) ?? "false", false);
        return new(source)
        {
            Accepted = (ValueOf(AcceptKey) ?? "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            Problem = string.IsNullOrWhiteSpace(source)
                ? SettingsSection.Describe(SourceKey, source, "a destination of backups")
                : !bool.TryParse(values, out showsValues)
                ? SettingsSection.Describe(ValuesKey, values, "true or false")
                : null,
            ShowsValues = showsValues,
        };

        string? ValueOf(string key) =>
            ArgumentOf(key) ?? configuration.GetSection($"{SettingsSection.Name}:{key}").ReadList();

        string? ArgumentOf(string key)
        {
            string path = $"{SettingsSection.Name}:{key}";
            for (int i = arguments.Count - 1; i >= 0; i--)
            {
                string[] parts = arguments[i].TrimStart('-', '/').Split('=', 2);
                if (parts[0].Equals(path, StringComparison.OrdinalIgnoreCase))
                    return parts is [_, var value] ? value : arguments.ElementAtOrDefault(i + 1) ?? "";
            }
            return null;
        }
    }
}
