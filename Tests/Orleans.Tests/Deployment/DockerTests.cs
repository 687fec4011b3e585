using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Processes;
using Orleans.Raft.Silo;
using YamlDotNet.Core;
using YamlDotNet.Serialization;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests deploy/docker without a container engine: its files, and the programs that its image would
/// run.</summary>
[Collection(Publishing)]
[Trait(Tier.Name, Tier.All)]
public sealed partial class DockerTests : IDisposable
{
    /// <summary>Tests that publish a project run one at a time, because they write to its obj folder.</summary>
    internal const string Publishing = "Publishing";

    private const string SlotsInContainer = "/etc/orleans-raft/slots.json", SecretsVolume = "secrets:/secrets:ro";

    // The user "nobody" on all systems that run containers.
    private const int OrdinaryUser = 65534;

    private static readonly string s_root = ProgramFiles.Repository!;
    private readonly string _directory = Directory.CreateTempSubdirectory("docker-").FullName;

    private static string Folder => Path.Combine(s_root, "deploy", "docker");

    private static string Dockerfile => File.ReadAllText(Path.Combine(Folder, "Dockerfile"));

    private string Secrets => Path.Combine(_directory, "secrets");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("compose.yaml", "silo-1,silo-2,silo-3")]
    [InlineData("compose.postgresql.yaml", "slot-1,slot-2,slot-3")]
    public async Task The_silos_of_a_compose_file_have_valid_options(string file, string nodes)
    {
        await MakeSecretsAsync();
        Composition composition = Read(file);
        foreach (int i in Enumerable.Range(1, 3))
        {
            Service service = composition.Services[$"silo-{i}"];
            SiloSettings settings = Settings(service, out IReadOnlyList<string> problems)
                ?? throw new InvalidOperationException(string.Join(" ", problems));
            Assert.Equal(($"silo-{i}", $"silo-{i}", $"silo-{i}"),
                (settings.Name.Value, settings.Shared.Address, service.Hostname));
            Assert.Equal((nodes, "/data", true, 8080), (string.Join(',', settings.Formation.Nodes), settings.Own.Data,
                settings.Own.ListenAny, settings.Own.HealthPort));
            Assert.Equal("membership", Host(settings.Own.Database!));
            Assert.Contains("membership", composition.Services.Keys);
            var grace = TimeSpan.FromSeconds(
                int.Parse(service.StopGracePeriod!.TrimEnd('s'), CultureInfo.InvariantCulture));
            TimeSpan limit = SiloRun.LimitOfStop(settings.ApplyToStore().StopWithin);
            Assert.True(grace > limit, $"{grace} is not longer than {limit}");
        }
        Assert.Equal(["init-database"], composition.Services["schema"].Command);
        Assert.All(composition.Services["schema"].DependsOn.Keys, database => Assert.Equal(
            ["CMD", "pg_isready", "--host", "127.0.0.1"], composition.Services[database].Healthcheck!.Test[..4]));
        string[] kv = composition.Services["kv"].Entrypoint!;
        Assert.Equal("silo-1:30000,silo-2:30000,silo-3:30000", kv[^1]);
        Assert.EndsWith($"/{Path.GetFileName(ProgramFiles.Find("Client"))}", kv[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_local_compose_file_needs_no_database_and_publishes_gateways_and_pages_on_loopback()
    {
        await MakeSecretsAsync();
        Dictionary<string, Service> services = Read("compose.local.yaml").Services;
        Assert.Equal(["secrets", "silo-1", "silo-2", "silo-3", "kv"], services.Keys);
        foreach (int i in Enumerable.Range(1, 3))
        {
            Service service = services[$"silo-{i}"];
            SiloSettings settings = Settings(service, out IReadOnlyList<string> problems)
                ?? throw new InvalidOperationException(string.Join(" ", problems));
            int? gateway = settings.Shared.GatewayPort;
            Assert.True(settings.UsesSeeds);
            Assert.Equal([$"127.0.0.1:{gateway}:{gateway}", $"127.0.0.1:{8080 + i}:{settings.Own.Http}"],
                service.Ports);
            Assert.Contains($"silo-{i}:{gateway}", services["kv"].Entrypoint![^1]);
        }
    }

    [Fact]
    public void Each_slot_of_the_compose_file_has_a_database_and_a_zone_of_its_own()
    {
        Composition composition = Read("compose.postgresql.yaml");
        Assert.Equal([$"./slots.json:{SlotsInContainer}:ro", SecretsVolume], composition.Services["silo-1"].Volumes);
        IReadOnlyList<Slot> slots = SlotFile.Read(Path.Combine(Folder, "slots.json"), out _)!;
        string[] databases = [.. composition.Services.Keys.Where(
            name => name.StartsWith("database-", StringComparison.Ordinal))];
        Assert.Equal(databases.Order(), slots.Select(slot => Host(slot.Connection)).Order());
        Assert.Equal(databases.Order(), slots.Select(slot => slot.Zone).Order());
        Assert.All(databases, name => Assert.Contains(name, composition.Services["schema"].DependsOn.Keys));
    }

    [Theory]
    [InlineData("compose.yaml")]
    [InlineData("compose.local.yaml")]
    [InlineData("compose.postgresql.yaml")]
    public async Task Every_service_has_its_credentials_from_the_generated_files(string file)
    {
        await MakeSecretsAsync();
        Dictionary<string, Service> services = Read(file).Services;
        Assert.True(services.Remove("secrets"));
        Assert.All(services, service =>
        {
            Dictionary<string, string> variables = service.Value.Environment;
            Assert.Contains(service.Value.Build is null ? "POSTGRES_PASSWORD_FILE" : "OrleansRaftSecretFile",
                variables.Keys);
            Assert.Contains(SecretsVolume, service.Value.Volumes);
            Assert.All(variables.Where(one => one.Key.EndsWith("file", StringComparison.OrdinalIgnoreCase)),
                one => Assert.True(File.Exists(OutsideContainer(one.Value)), one.Value));
            // The tool is run by hand, when the cluster is up.
            Assert.True(service.Key == "kv" || WaitsForSecrets(service.Value));
        });
        Assert.All([file, "slots.json"], name => Assert.DoesNotContain(
            "Password=", File.ReadAllText(Path.Combine(Folder, name)), StringComparison.OrdinalIgnoreCase));

        bool WaitsForSecrets(Service service) =>
            service.DependsOn.Keys.Any(name => name == "secrets" || WaitsForSecrets(services[name]));
    }

    [Fact]
    public async Task The_secrets_differ_and_are_made_only_once()
    {
        await MakeSecretsAsync();
        Dictionary<string, string> first = ReadSecrets();
        Assert.Equal(5, first.Values.Distinct().Count());
        Assert.Equal($"*:*:*:postgres:{first["database"]}", first["pgpass"]);
        await MakeSecretsAsync();
        Assert.Equal(first, ReadSecrets());

        Dictionary<string, string> ReadSecrets() =>
            Directory.GetFiles(Secrets).ToDictionary(file => Path.GetFileName(file), File.ReadAllText);
    }

    /// <summary>Runs the programs as the image does: by its entry points, and as a user who owns only the data
    /// folder.</summary>
    [Fact]
    [Trait(Tier.Name, Tier.Thorough)]
    public async Task The_published_programs_run_from_an_empty_folder_as_an_ordinary_user()
    {
        string published = Path.Combine(_directory, "published"), data = Path.Combine(_directory, "data");
        foreach (Match publish in Publish().Matches(Dockerfile))
        {
            string folder = Path.Combine(published, Path.GetFileName(publish.Groups[2].Value));
            await RunAsync("dotnet", ["publish", publish.Groups[1].Value, "-c",
                Configuration(), "--no-build", "-v", "quiet", "-m:1", "-o", folder], s_root);
        }
        Directory.CreateDirectory(data);
        MakeOrdinary(data);
        await MakeSecretsAsync();
        string[] silo = Installed(published, EntryPoint().Match(Dockerfile).Groups[1].Value);
        string[] kv = Installed(published,
            JsonSerializer.Serialize(Read("compose.yaml").Services["kv"].Entrypoint![..2]));
        int gateway = FreePort(), health = FreePort();
        Dictionary<string, string> environment = ImageEnvironment();
        // This folder is no volume.
        Assert.True(environment.Remove("ORLEANS_RAFT_IMAGE"));
        foreach (var variable in Read("compose.local.yaml").Services["silo-1"].Environment
            .Where(one => one.Key.EndsWith("File", StringComparison.Ordinal)))
            environment[variable.Key] = OutsideContainer(variable.Value);
        using Process running = Start(
            [.. silo, "--name", "silo-1", "--nodes", "silo-1", "--silo-port", $"{FreePort()}", "--gateway-port",
                $"{gateway}", "--health-port", $"{health}"], data, environment);
        try
        {
            Assert.Equal("ready silo-1", await running.StandardOutput.ReadLineAsync());

            string[] check = Read("compose.yaml").Services["silo-1"].Healthcheck!.Test;
            Assert.Equal("CMD", check[0]);
            await RunAsync(check[1], [.. check[2..].Select(word => word.Replace("8080", $"{health}"))], data);
            string[] gateways = ["--gateways", $"127.0.0.1:{gateway}"];
            Assert.Equal("OK\n", await RunOrdinaryAsync(
                [.. kv, .. gateways, "--token-file", $"{Secrets}/data", "put", "greeting", "hello"], data));
            Assert.Equal("hello\n", await RunOrdinaryAsync(
                [.. kv, .. gateways, "--secret-file", $"{Secrets}/cluster", "get", "greeting"], data));
            Assert.Contains("closed",
                (await ProgramProcess.RunAsync("Client", [.. gateways, "get", "greeting"])).Errors);
            // Without RocksDB's library, a new store would keep its rows in memory.
            Assert.True(File.Exists(Path.Combine(data, "silo-1", "rows", "CURRENT")));
            Assert.Contains("STOPSIGNAL SIGTERM", Dockerfile, StringComparison.Ordinal);
            await RunAsync("kill", ["-TERM", $"{running.Id}"], data);
            await running.WaitForExitAsync();
            Assert.Equal(0, running.ExitCode);
        }
        finally
        {
            if (!running.HasExited) running.Kill(entireProcessTree: true);
        }
    }

    private static Composition Read(string file)
    {
        var yaml = new MergingParser(new Parser(new StringReader(File.ReadAllText(Path.Combine(Folder, file)))));
        return new DeserializerBuilder().IgnoreUnmatchedProperties().Build().Deserialize<Composition>(yaml);
    }

    /// <summary>The settings that a silo of the image reads from its service's environment and command.</summary>
    private SiloSettings? Settings(Service service, out IReadOnlyList<string> problems)
    {
        var arguments = new SiloArguments();
        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(ImageEnvironment().Concat(service.Environment)
                .Select(variable => KeyValuePair.Create(
                    variable.Key.Replace("__", ":"), (string?)OutsideContainer(variable.Value))))
            .AddInMemoryCollection(arguments.Read(arguments.Root.Parse(service.Command)))
            .Build();
        // A silo would ignore a variable that is not named after an option.
        Assert.All(configuration.GetSection(SiloSettings.Section).GetChildren(),
            setting => Assert.Contains(setting.Key, SiloSettings.All.Select(option => option.Key)));
        return SiloSettings.Read(configuration, out problems);
    }

    private string OutsideContainer(string value) =>
        value.Replace("/secrets/", $"{Secrets}/").Replace(SlotsInContainer, Path.Combine(Folder, "slots.json"));

    /// <summary>Does what the service "secrets" does, as the image's user. It prints nothing.</summary>
    private async Task MakeSecretsAsync()
    {
        Directory.CreateDirectory(Secrets);
        MakeOrdinary(Secrets);
        File.Copy(Path.Combine(Folder, "make-secrets"), Path.Combine(_directory, "make-secrets"), overwrite: true);
        string[] command = Installed(_directory,
            JsonSerializer.Serialize(Read("compose.yaml").Services["secrets"].Entrypoint));
        Assert.Empty(await RunOrdinaryAsync([.. command[..^1], Secrets], _directory));
    }

    private static Dictionary<string, string> ImageEnvironment() =>
        Variable().Matches(Dockerfile).ToDictionary(match => match.Groups[1].Value, match => match.Groups[2].Value);

    private static string Host(string connection) => new Npgsql.NpgsqlConnectionStringBuilder(connection).Host!;

    private static string[] Installed(string published, string entryPoint) =>
        [.. JsonSerializer.Deserialize<string[]>(entryPoint)!.Select(word =>
            word.Replace("/opt/orleans-raft", published, StringComparison.Ordinal))];

    /// <summary>Starts a program. The folder takes the place of the image's /data.</summary>
    private static Process Start(string[] command, string folder, Dictionary<string, string> environment)
    {
        string[] words = [.. AsOrdinary(), .. command];
        var start = new ProcessStartInfo(words[0], words[1..])
        {
            WorkingDirectory = folder, RedirectStandardOutput = true,
        };
        foreach ((string key, string value) in environment)
            start.Environment[key] = value == "/data" ? folder : value;
        return Process.Start(start)!;
    }

    private static Task<string> RunOrdinaryAsync(string[] command, string folder)
    {
        string[] words = [.. AsOrdinary(), .. command];
        return RunAsync(words[0], words[1..], folder);
    }

    private static async Task<string> RunAsync(string program, string[] arguments, string folder)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        Task<string> errors = process.StandardError.ReadToEndAsync();
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0,
            $"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}: {output}{await errors}");
        return output;
    }

    private static string[] AsOrdinary() => Environment.IsPrivilegedProcess && OperatingSystem.IsLinux()
        ? ["setpriv", $"--reuid={OrdinaryUser}", $"--regid={OrdinaryUser}", "--clear-groups"]
        : [];

    private void MakeOrdinary(string data)
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess) return;
        const UnixFileMode Readable = UnixFileMode.OtherRead | UnixFileMode.OtherExecute;
        File.SetUnixFileMode(_directory, File.GetUnixFileMode(_directory) | Readable);
        File.SetUnixFileMode(data, File.GetUnixFileMode(data) | Readable | UnixFileMode.OtherWrite);
    }

    /// <summary>The configuration with which these tests were built.</summary>
    private static string Configuration() =>
        Path.GetFileName(Path.GetDirectoryName(AppContext.BaseDirectory.TrimEnd(Path.DirectorySeparatorChar)))!;

    [GeneratedRegex(@"dotnet publish (\S+) -c Release -o (\S+)")]
    private static partial Regex Publish();

    [GeneratedRegex(@"^ENTRYPOINT (\[.*\])$", RegexOptions.Multiline)]
    private static partial Regex EntryPoint();

    [GeneratedRegex(@"((?:OrleansRaft__|ORLEANS_RAFT_)\w+)=(\S+)")]
    private static partial Regex Variable();

    private sealed class Composition
    {
        // The parser needs these properties to resolve YAML references to the shared sections.
        [YamlMember(Alias = "x-silo")]
        public Service? CommonOfSilos { get; init; }

        [YamlMember(Alias = "x-environment")]
        public Dictionary<string, string>? CommonEnvironment { get; init; }

        [YamlMember(Alias = "x-database")]
        public Service? CommonOfDatabases { get; init; }

        [YamlMember(Alias = "services")]
        public Dictionary<string, Service> Services { get; init; } = [];
    }

    private sealed class Service
    {
        [YamlMember(Alias = "build")]
        public Dictionary<string, string>? Build { get; init; }

        [YamlMember(Alias = "hostname")]
        public string? Hostname { get; init; }

        [YamlMember(Alias = "command")]
        public string[] Command { get; init; } = [];

        [YamlMember(Alias = "entrypoint")]
        public string[]? Entrypoint { get; init; }

        [YamlMember(Alias = "environment")]
        public Dictionary<string, string> Environment { get; init; } = [];

        [YamlMember(Alias = "ports")]
        public string[] Ports { get; init; } = [];

        [YamlMember(Alias = "volumes")]
        public string[] Volumes { get; init; } = [];

        [YamlMember(Alias = "depends_on")]
        public Dictionary<string, object> DependsOn { get; init; } = [];

        [YamlMember(Alias = "stop_grace_period")]
        public string? StopGracePeriod { get; init; }

        [YamlMember(Alias = "healthcheck")]
        public Check? Healthcheck { get; init; }
    }

    private sealed class Check
    {
        [YamlMember(Alias = "test")]
        public string[] Test { get; init; } = [];
    }
}
