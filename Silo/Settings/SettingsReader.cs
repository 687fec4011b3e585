using System.Net;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Server;
using static Orleans.Raft.Silo.ProgramOptions;

namespace Orleans.Raft.Silo;

/// <summary>Binds the shared options and the program's own, checks that they fit together, and collects what is wrong.
/// </summary>
internal sealed class SettingsReader(IConfiguration configuration)
{
    private const string Section = OrleansRaftSiloOptions.Section;

    private readonly IConfigurationSection _section = configuration.GetSection(Section);
    private readonly OrleansRaftSiloOptions _shared =
        new() { Address = "127.0.0.1", SiloPort = 11111, GatewayPort = 30000 };
    private readonly ProgramOptions _own = new();
    private readonly List<string?> _problems = [];

    public IReadOnlyList<string> Problems => [.. _problems.OfType<string>().Select(NameOption)];

    /// <summary>The result can be used only if there are no <see cref="Problems"/>.</summary>
    public SiloSettings ReadAll()
    {
        SiloOptionsReader.ReadShared(_section, _shared);
        _problems.AddRange(All.Select(setting => setting.Read(_section, _own)));
        _problems.AddRange(All.Select(setting => setting.FindProblem(_own)));
        IReadOnlyList<Slot>? slots = ReadSlots();
        ReadClustering(slots);
        CheckPorts();
        FormationSettings formation = FormationSettings.Of(_shared, _own, slots);
        CheckFormation(formation, slots);
        string? directory = TextOf("DataDirectory");
        _shared.Name ??= formation.FindsNodes || !_shared.StoresData ? ChooseName(directory) : null;
        // The directory with the silo's name belongs to the store alone.
        _shared.DataDirectory = directory ?? Path.Combine(_own.Data, $"{_shared.Name}.clustering");
        string store = directory is null
            ? Path.Combine(_own.Data, _shared.Name ?? "")
            : Path.Combine(directory, "store");
        _problems.AddRange(_shared.Validate());
        _problems.Add(SecuritySettings.FindProblem(configuration));
        return new SiloSettings(_shared, _own, formation, store, slots)
        {
            HasDirectory = (directory ?? TextOf("Data")) is not null,
        };
    }

    /// <summary>Null if there are no slots, or if there is a problem.</summary>
    public IReadOnlyList<Slot>? ReadSlots()
    {
        if (TextOf("Slots") is not { } path) return null;
        IReadOnlyList<Slot>? slots = SlotFile.Read(path, out string problem);
        Check("Slots", slots is not null, $"a file of slots ({problem})");
        return slots;
    }

    /// <summary>The connection string of the clustering database; null if it is missing or wrong.</summary>
    public string? ReadDatabase()
    {
        if (ConnectionText.ProblemOf(_section["Database"]) is not { } problem) return _section["Database"];
        _problems.Add($"{Section}:Database {problem}. The environment can hold it as {Section}__Database.");
        return null;
    }

    /// <summary>Puts the option behind the key with which a problem begins.</summary>
    private static string NameOption(string problem)
    {
        string path = problem.Split(' ', 2)[0].TrimEnd(':');
        return SiloSettings.All.FirstOrDefault(setting => path == $"{Section}:{setting.Key}") is { IsSecret: false } own
            ? problem.Insert(path.Length, $" ({own.Option})")
            : problem;
    }

    private void ReadClustering(IReadOnlyList<Slot>? slots)
    {
        if (_shared.Seeds is not null && TextOf("Clustering") is null) _own.Clustering = BySeeds;
        bool usesSeeds = _own.Clustering == BySeeds;
        foreach (string key in (string[])["Seeds", "SeedPort", "SeedEpoch", "FirstSilos"])
            Check(key, usesSeeds || TextOf(key) is null, $"left out unless --clustering is {BySeeds}");
        // Unlike an application, the program does not run alone if no seed is named.
        if (usesSeeds) _shared.Seeds ??= "";
        Check("Slots", slots is null || _own.Clustering == PostgreSql, $"left out unless --clustering is {PostgreSql}");
        _own.Database = _own.Clustering == PostgreSql ? ReadDatabase() : null;
    }

    private void CheckPorts()
    {
        int?[] taken = [_shared.SiloPort, _shared.GatewayPort];
        Check("HealthPort", !taken.Contains(_own.HealthPort),
            "a port other than SiloPort (--silo-port) and GatewayPort (--gateway-port)");
        Check("Http", _own.Http is null || !taken.Append(_own.HealthPort).Contains(_own.Http),
            "a port other than those of --silo-port, --gateway-port and --health-port");
    }

    private void CheckFormation(FormationSettings formation, IReadOnlyList<Slot>? slots)
    {
        bool hasName = _shared.Name is { Length: > 0 };
        if (slots is not null)
        {
            Check("Name", hasName, "the silo's name");
            Check("Nodes", formation.Nodes.All(node => slots.Any(slot => slot.Name == node)),
                $"names of slots ({string.Join(',', slots.Select(slot => slot.Name))})");
            Check("Join", !formation.Joins, "left out with Slots (--slots): silos join and leave automatically");
            Check("StoresData", _shared.StoresData, "left out with Slots (--slots)");
            return;
        }
        if (formation.FindsNodes || !_shared.StoresData) return;
        string others = string.Join(", ", formation.Nodes);
        bool isOneOfThem = formation.Nodes.Any(node => node.Value == _shared.Name);
        if (formation.Joins) Check("Name", hasName && !isOneOfThem,
            $"a name other than those of --nodes ({others}), as this silo joins them (--join)");
        else Check("Name", isOneOfThem, $"one of the silos' names ({others}), or this silo joins them (--join)");
    }

    /// <summary>The name in the silo's own directory, or else one that is made from the host's name.</summary>
    private string? ChooseName(string? directory)
    {
        if ((_shared.StoresData && directory is null) || !IsPath(directory ?? ".")) return Dns.GetHostName();
        try
        {
            return new SiloFolder(directory ?? ".", _shared.StoresData).ChooseName(configured: null);
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            Check("DataDirectory", isValid: false, $"a directory that can be read ({failure.Message})");
            return null;
        }
    }

    private string? TextOf(string key) => _section.GetSection(key).ReadList();

    private void Check(string key, bool isValid, string rule)
    {
        if (!isValid) _problems.Add(OrleansRaftSiloOptions.Describe(key, TextOf(key), rule));
    }
}
