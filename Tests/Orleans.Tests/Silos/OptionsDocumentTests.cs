using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.States;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Checks that the manual's table of a silo's settings and the file of defaults match the code.</summary>
public sealed partial class OptionsDocumentTests
{
    private static string Folder => Path.Combine(ProgramFiles.Repository!, "deploy", "config");

    [Fact]
    public void The_table_has_every_key_once_and_beside_it_the_programs_option()
    {
        string[] ofApplications =
            ["Instance", "Recovering", "WhenReplaced", "AcceptChanges", .. RehearsalSettings.Keys];
        IEnumerable<string> inCode = SiloSettings.All
            .Select(setting => $"{setting.Key} {(setting.IsSecret ? "" : setting.Option)}")
            .Concat(ofApplications.Select(key => $"{key} "));
        Assert.Equal(inCode.Order(StringComparer.Ordinal),
            Table().Select(row => $"{row.Key} {row.Option}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void The_defaults_in_the_table_are_the_programs_own()
    {
        string without = Print();
        Assert.Contains(("Address", "127.0.0.1"), Defaults());
        foreach ((string key, string value) in Defaults())
        {
            // These defaults depend on the node or on --data.
            if (key is "Groups") Assert.Equal($"{StoreNodeOptions.DefaultGroups}", value);
            else if (key is "Membership") Assert.Equal("DATA/membership.json", value);
            else Assert.Equal((key, without), (key, Print((key, value))));
            string? another = value == "false" ? "true"
                : int.TryParse(value, CultureInfo.InvariantCulture, out int number) ? $"{number + 1}" : null;
            // A non-default value must change the settings. Skip the options that are valid only together with others.
            if (another is not null && key is not ("Join" or "AutoJoin"))
                Assert.NotEqual(without, Print((key, another)));
        }
    }

    [Fact]
    public void Loading_the_file_of_defaults_changes_no_setting()
    {
        IConfigurationRoot file = new ConfigurationBuilder().AddJsonFile(Path.Combine(Folder, "appsettings.json")).Build();
        Assert.Equal(Print(), Print([.. file.GetSection(SiloSettings.Section).GetChildren()
            .Select(setting => (setting.Key, setting.Value!))]));
        Assert.Equal(Defaults().Select(row => row.Key).Except(["Nodes", "Groups", "Membership"])
            .Append("Name").Append("TlsOptionalClientCert").Order(),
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

    /// <summary>The program's defaults that the table states as values, except those of backups and security.</summary>
    private static IEnumerable<(string Key, string Value)> Defaults()
    {
        Setting[] own = [.. SharedSettings.All, .. ProgramOptions.All];
        // The default of DataDirectory is that of an application. The program has --data instead.
        foreach (Line row in Table().Where(row => row.Key != "DataDirectory" && own.Any(one => one.Key == row.Key)))
            if (Value().Match(row.Default) is { Success: true, Groups: var parts })
                yield return (row.Key, parts[1].Value.Replace(",", "", StringComparison.Ordinal) + parts[2].Value);
    }

    private static IEnumerable<Line> Table()
    {
        foreach (string line in File.ReadLines(Path.Combine(ProgramFiles.Repository!, "docs/reference/settings.md"))
            .SkipWhile(line => !line.StartsWith("| setting |", StringComparison.Ordinal)).TakeWhile(line => line != ""))
            if (Row().Match(line) is { Success: true, Groups: var cells })
                yield return new Line(cells[1].Value, cells[2].Value, cells[3].Value);
    }

    [GeneratedRegex(@"^\| `([\w:]+)` \| (?:`(--[a-z-]+)` )?\| ([^|]+) \| .+ \|$")]
    private static partial Regex Row();

    /// <summary>A flag, a number or a quoted text; or the quoted text that holds only for the program.</summary>
    [GeneratedRegex(@"^(true|false|[\d,]+)$|^`(?<2>[^`]+)`$|`(?<2>[^`]+)` in `Silo`")]
    private static partial Regex Value();

    private sealed record Line(string Key, string Option, string Default);
}
