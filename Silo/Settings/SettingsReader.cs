using System.Globalization;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>Reads values of the section <see cref="SiloSettings.Section"/> and collects what is wrong with
/// them.</summary>
internal sealed class SettingsReader(IConfigurationSection section)
{
    private readonly List<string> _problems = [];

    public IReadOnlyList<string> Problems => _problems;

    public bool Has(string key) => section.GetSection(key).ReadList() is not null;

    /// <summary>A JSON array counts as its items, separated by commas.</summary>
    public string Text(string key, string otherwise) => section.GetSection(key).ReadList() ?? otherwise;

    public bool Flag(string key)
    {
        if (section[key] is not { } text) return false;
        bool known = bool.TryParse(text, out bool value);
        Check(key, known, "true or false");
        return value;
    }

    public int? Number(string key, int? otherwise, int least, int most)
    {
        if (section[key] is not { } text) return otherwise;
        bool valid = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value)
            && value >= least && value <= most;
        Check(key, valid, $"a number from {least} to {most}");
        return valid ? value : otherwise;
    }

    public Uri? Endpoint(string key)
    {
        if (section[key] is not { } text) return null;
        bool valid = Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https";
        Check(key, valid, "a URL that begins with http:// or https://");
        return uri;
    }

    public IReadOnlyList<Slot>? Slots()
    {
        if (section["Slots"] is not { } path) return null;
        IReadOnlyList<Slot>? slots = SlotFile.Read(path, out string problem);
        Check("Slots", slots is not null, $"a file of slots ({problem})");
        return slots;
    }

    public string? Database()
    {
        const string Name = "Database (--database, or by the environment OrleansRaft__Database)";
        if (ConnectionText.ProblemOf(section["Database"]) is not { } problem) return section["Database"];
        _problems.Add($"{SiloSettings.Section}:{Name} {problem}.");
        return null;
    }

    /// <summary>Reads those of the <see cref="SharedSettings"/> that go to the store. Bad values are left out.</summary>
    public OrleansRaftOptions Store()
    {
        SharedSetting[] given = [.. SharedSettings.All.Where(setting => setting.ToStore is not null && Has(setting.Key))];
        (OrleansRaftSiloOptions all, OrleansRaftSiloOptions valid) = (new(), new());
        string?[] broken = [.. given.Select(setting =>
            setting.Range is not null && !int.TryParse(Text(setting.Key, ""), NumberStyles.None, null, out _)
                ? setting.RangeRule
                : setting.Read(Text(setting.Key, ""), all))];
        foreach ((SharedSetting setting, string? unreadable) in given.Zip(broken))
        {
            if ((unreadable ?? setting.FindProblem(all)) is { } rule) Check(setting.Key, valid: false, rule);
            else setting.Read(Text(setting.Key, ""), valid);
        }
        var store = new OrleansRaftOptions();
        SharedSettings.Apply(valid, store);
        return store;
    }

    public void Check(string key, bool valid, string rule)
    {
        string option = SiloSettings.All.First(o => o.Key == key).Option;
        if (!valid) _problems.Add($"{SiloSettings.Section}:{key} ({option}) is '{Text(key, "")}'; it must be {rule}.");
    }
}
