using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Where a new store may begin.</summary>
public sealed class NewDirectoryTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("new-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("Name=silo-1", false)]
    [InlineData("Seeds=127.0.0.1", true)]
    [InlineData("Seeds=127.0.0.1 Data=./data", false)]
    [InlineData("Seeds=127.0.0.1 DataDirectory=own", false)]
    [InlineData("Seeds=127.0.0.1 StoresData=false", false)]
    public void The_program_needs_a_chosen_directory_unless_its_clustering_is_for_development(
        string settings, bool isRefused)
    {
        SiloSettings read = Read(settings.Split(' '));
        Surroundings around = DirectoryEvidence.SurroundingsOf(read) with { NeedsVolumes = false };
        Assert.Equal(isRefused, DirectoryEvidence.Find(read, around) is not null);
    }

    [UnixFact]
    public void A_folder_for_backups_is_created_only_where_that_hides_no_missing_volume()
    {
        Surroundings host = new(IsDevelopment: false, NeedsVolumes: false, []), image = Image("/", "/no-such");
        Assert.Equal((false, null), Judge(host, "/no-such/shop"));
        Assert.Equal((false, "relative-destination"), Judge(host, "backups"));
        Assert.Equal((false, null), Judge(image, "s3://bucket/shop"));
        Assert.Equal((true, null), Judge(host with { IsDevelopment = true }, "backups"));
        Assert.Equal((true, null), Judge(image, "/no-such/shop/"));
        Assert.Equal((true, null), Judge(image with { NeedsVolumes = false }, "/no-such/shop"));
        Assert.Equal((false, "destination-without-volume"), Judge(image, "/no-such-either"));

        static (bool, string?) Judge(Surroundings around, string to)
        {
            var settings = around.Judge(BackupServices.SettingsOf(new() { Backup = { To = to } }));
            return (settings.CreatesFolder, settings.FolderEvidence?.Waiver);
        }
    }

    [Theory, InlineData(false), InlineData(true), Trait(Tier.Name, Tier.All)]
    public async Task A_missing_folder_for_backups_refuses_a_new_store_and_is_never_created(bool isContinuous)
    {
        await using var silos = new ApplicationSilos();
        string place = silos.DirectoryOf("unmounted");
        Assert.Contains("does not exist", await RefusalAsync(place));
        Assert.Contains("add 'relative-destination'", await RefusalAsync(Path.GetRelativePath(".", _directory)));
        IHost first = await silos.StartShippingAsync("a", place: null, isContinuous: false);
        await first.Store().PutAsync("key", "value");
        await silos.StopAsync(first);

        IHost served = await StartAsync(place);

        await RaftTestCluster.WaitAsync("the backup fails", async () =>
            (await served.RunAsync(["backups"])).Contains(@"no\x20folder", StringComparison.Ordinal));
        Assert.False(Directory.Exists(place));

        async Task<string> RefusalAsync(string to) =>
            (await Assert.ThrowsAnyAsync<IOException>(() => StartAsync(to))).Message;

        Task<IHost> StartAsync(string to) => silos.StartShippingAsync("a", to, isContinuous);
    }

    [UnixFact]
    public void Our_image_needs_a_volume_at_or_above_the_store()
    {
        SiloSettings settings = Read(["Name=silo-1", "Data=/no-such/app"]);
        Assert.Equal("no-volume", DirectoryEvidence.Find(settings, Image("/", "/proc", "/no-such/a"))?.Waiver);
        Assert.Null(DirectoryEvidence.Find(settings, Image("/", "/no-such")));
        Assert.Null(DirectoryEvidence.Find(settings, Image("/", "/no-such/app/silo-1")));
    }

    [UnixFact]
    public void An_application_begins_neither_without_a_volume_nor_beside_the_store_in_its_default_directory()
    {
        Surroundings host = new(IsDevelopment: false, NeedsVolumes: false, []);
        Assert.Empty(WaiversIn(host));
        Assert.Empty(WaiversIn(Image("/", "/no-such")));
        Assert.Equal(["no-volume"], WaiversIn(Image("/")));

        Directory.CreateDirectory(Path.Combine(_directory, "store"));
        File.WriteAllText(Path.Combine(_directory, "silo.state"), "");
        Assert.Equal(["other-directory"], WaiversIn(host));
        Assert.Empty(WaiversIn(host with { IsDevelopment = true }));

        string[] WaiversIn(Surroundings around)
        {
            var options = new OrleansRaftSiloOptions { DataDirectory = "/no-such/app" };
            var directory = new SiloDirectory(new SiloFolder(options.DataDirectory), Options.Create(options))
            {
                Surroundings = around,
                DefaultPath = _directory,
            };
            return [.. directory.Evidence.Select(evidence => evidence.Waiver)];
        }
    }

    [UnixFact]
    public void A_link_to_a_volume_counts_as_that_volume()
    {
        string link = Directory.CreateSymbolicLink(Path.Combine(_directory, "link"), "/usr/lib").FullName;
        SiloSettings settings = Read(["Name=silo-1", $"Data={link}/data"]);
        Assert.Null(DirectoryEvidence.Find(settings, Image("/", "/usr")));
        Assert.NotNull(DirectoryEvidence.Find(settings, Image("/", _directory)));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task An_application_begins_in_the_default_directory_only_in_Development_and_then_keeps_using_it()
    {
        int[] ports = ReservedPorts.Next(3);
        for (int start = 0; start < 2; start++)
        {
            using ProgramProcess refused = Start("Production");
            (int code, string output, string errors) = await refused.EndAsync();
            Assert.Equal(1, code);
            Assert.Matches(@"crit: .*\[567\]\s+This silo does not start.*Set OrleansRaft:DataDirectory", output);
            Assert.Matches(@"^This silo does not start.*Set OrleansRaft:DataDirectory.*\s*$", errors);
            Assert.DoesNotContain("   at ", output);
        }

        foreach (string environment in (string[])["Development", "Production"])
        {
            using ProgramProcess silo = Start(environment);
            string[] line;
            do line = (await silo.ReadLineAsync()).Split("Now listening on: ");
            while (line.Length == 1);
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            using HttpResponseMessage added = await http.PostAsync(new Uri($"{line[1]}/counters/a"), content: null);
            Assert.Equal(environment == "Development" ? "1" : "2", await added.Content.ReadAsStringAsync());
            silo.Terminate();
            await silo.EndAsync();
        }

        ProgramProcess Start(string environment)
        {
            ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find("Counter"),
            [
                "--urls", "http://127.0.0.1:0", "--environment", environment, $"--OrleansRaft:SiloPort={ports[0]}",
                $"--OrleansRaft:GatewayPort={ports[1]}", $"--OrleansRaft:SeedPort={ports[2]}",
            ]);
            start.WorkingDirectory = _directory;
            LifeLine.Tie(start);
            return ProgramProcess.Start(start);
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task An_application_uses_a_relative_directory_only_once_it_has_served_there_even_without_a_write()
    {
        await using var silos = new ApplicationSilos();
        string relative = Path.GetRelativePath(".", silos.DirectoryOf("a"));
        for (int start = 0; start < 2; start++)
        {
            IOException refusal = await Assert.ThrowsAnyAsync<IOException>(() => StartAsync(relative));
            Assert.Contains("add 'relative-directory'", refusal.Message);
        }

        await silos.StopAsync(await StartAsync(silos.DirectoryOf("a")));

        Assert.True((await StartAsync(relative)).Get<SiloFolder>().HasServed);

        Task<IHost> StartAsync(string directory) => silos.StartAsync("a", options => options.DataDirectory = directory);
    }

    [Fact]
    public void A_directory_of_an_earlier_release_has_served()
    {
        File.WriteAllText(Path.Combine(_directory, "silo.state"), """{"Version":1,"Name":"old","HasStore":true}""");
        Assert.True(new SiloFolder(_directory).HasServed);
    }

    private static Surroundings Image(params string[] mounts) => new(IsDevelopment: false, NeedsVolumes: true, mounts);

    private static SiloSettings Read(string[] settings) => SiloSettings.Read(new ConfigurationBuilder()
        .AddCommandLine([.. settings.Select(setting => $"OrleansRaft:{setting}")]).Build(), out _)!;
}
