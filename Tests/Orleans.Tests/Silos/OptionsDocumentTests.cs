using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks that the documented table of silo options and the file of defaults match the code.</summary>
public sealed partial class OptionsDocumentTests
{
    /// <summary>The text in the table's default column for an option without a default.</summary>
    private const string None = "none";

    private static readonly string[] s_units = ["text", "flag", "port", "MiB", "s", "groups", "replicas", "number"];

    private static string Folder => Path.Combine(ProgramFiles.Repository!, "deploy", "config");

    [Fact]
    public void The_table_has_every_option_with_the_programs_own_description()
    {
        Option[] table = [.. Table()];
        Setting[] own = [.. SharedSettings.All, .. ProgramOptions.All];
        Assert.Equal(own.Select(option => (option.Option, option.Key)), table.Select(row => (row.Name, row.Key)));
        foreach ((Option row, string description) in table.Zip(own.Select(option => option.Help!)))
            Assert.Equal(row.What, DefaultText().Replace(description, ""));
        Assert.All(table, row => Assert.Contains(row.Unit, s_units));
    }

    [Fact]
    public void The_options_for_TLS_access_and_backups_stand_beside_their_keys_in_the_settings()
    {
        string settings = File.ReadAllText(Path.Combine(ProgramFiles.Repository!, "docs/reference/settings.md"));
        Assert.All(BackupOptionsReader.All, option =>
            Assert.Matches($@"`{option.Key.Split(':')[^1]}` .*`{option.Option}`", settings));
        Assert.All(SecuritySettings.All.Where(option => !option.IsSecret),
            option => Assert.Contains($"| `{option.Key}` | `{option.Option}` |", settings, StringComparison.Ordinal));
    }

    [Fact]
    public void The_defaults_in_the_table_are_the_programs_own()
    {
        string without = Print();
        foreach (Option row in Table().Where(row => row.Default != None))
        {
            // These defaults depend on the node or on --data.
            if (row.Key is "Groups") Assert.Equal($"{StoreNodeOptions.DefaultGroups}", row.Default);
            else if (row.Key is "Membership") Assert.Equal("DATA/membership.json", row.Default);
            else Assert.Equal((row.Key, without), (row.Key, Print((row.Key, row.Default == "off" ? "false" : row.Default))));
            string? another = row.Default == "off" ? "true"
                : int.TryParse(row.Default, CultureInfo.InvariantCulture, out int number) ? $"{number + 1}" : null;
            // A non-default value must change the settings. Skip the options that are valid only together with others.
            if (another is not null && row.Key is not ("Join" or "AutoJoin"))
                Assert.NotEqual(without, Print((row.Key, another)));
        }
    }

    [Fact]
    public void Loading_the_file_of_defaults_changes_no_setting()
    {
        IConfigurationRoot file = new ConfigurationBuilder().AddJsonFile(Path.Combine(Folder, "appsettings.json")).Build();
        Assert.Equal(Print(), Print([.. file.GetSection(SiloSettings.Section).GetChildren()
            .Select(setting => (setting.Key, setting.Value!))]));
        Assert.Equal(Table().Where(row => row.Default != None && row.Key is not ("Nodes" or "Groups" or "Membership"))
            .Select(row => row.Key).Append("Name").Append("TlsOptionalClientCert").Order(),
            file.GetSection(SiloSettings.Section).GetChildren().Select(setting => setting.Key).Order());
    }

    [Fact]
    public void Slots_can_be_added_to_the_file_of_defaults()
    {
        string slots = Path.Combine(Directory.CreateTempSubdirectory("slots-").FullName, "slots.json");
        File.WriteAllText(slots, """{"slot-1": {"connection": "Host=db-a"}, "slot-2": {"connection": "Host=db-b"}}""");
        IConfigurationRoot file = new ConfigurationBuilder().AddJsonFile(Path.Combine(Folder, "appsettings.json"))
            .AddInMemoryCollection(new Dictionary<string, string?>
            {
                [$"{SiloSettings.Section}:Clustering"] = "postgresql",
                [$"{SiloSettings.Section}:Database"] = "Host=db",
                [$"{SiloSettings.Section}:Slots"] = slots,
            }).Build();
        SiloSettings? settings = SiloSettings.Read(file, out IReadOnlyList<string> problems);
        Directory.Delete(Path.GetDirectoryName(slots)!, recursive: true);
        Assert.Empty(problems);
        Assert.Equal(["slot-1", "slot-2"], settings!.Formation.Nodes.Select(node => node.Value));
        Assert.True(settings.Formation.FormsWithAllSlots);
    }

    private static string Print(params (string Key, string Value)[] given)
    {
        var values = new Dictionary<string, string?> { [$"{SiloSettings.Section}:Name"] = "silo-1" };
        foreach ((string key, string value) in given) values[$"{SiloSettings.Section}:{key}"] = value;
        SiloSettings settings = SiloSettings.Read(new ConfigurationBuilder().AddInMemoryCollection(values).Build(),
            out IReadOnlyList<string> problems) ?? throw new InvalidOperationException(string.Join(" ", problems));
        OrleansRaftOptions store = settings.ApplyToStore();
        return string.Join(' ', [settings, .. settings.Formation.Nodes, store.StoresData, store.StopWithin,
            store.KeepFormats, store.Groups, store.LogSegmentBytes, store.Replica, store.Controller,
            settings.Shared.Address, settings.Shared.SiloPort, settings.Shared.GatewayPort,
            .. ProgramOptions.All.Select(option => option.ValueIn(settings.Own))]);
    }

    private static IEnumerable<Option> Table()
    {
        foreach (string line in File.ReadLines(Path.Combine(ProgramFiles.Repository!, "docs/reference/programs.md")))
            if (Row().Match(line) is { Success: true, Groups: var cells })
                yield return new Option(cells[1].Value, cells[2].Value, cells[3].Value, cells[4].Value, cells[5].Value);
    }

    [GeneratedRegex(@"^\| `(--[a-z-]+)` \| `(\w+)` \| (\w+) \| `([^`]+)` \| (.+) \|$")]
    private static partial Regex Row();

    [GeneratedRegex(@" ?\(default:? [^()]*\)")]
    private static partial Regex DefaultText();

    private sealed record Option(string Name, string Key, string Unit, string Default, string What);
}
