using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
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
        string settings, bool isRefused) =>
        Assert.Equal(isRefused, DirectoryEvidence.Find(Read(settings.Split(' ')), mountPoints: null) is not null);

    [UnixFact]
    public void Our_image_needs_a_volume_at_or_above_the_store()
    {
        SiloSettings settings = Read(["Name=silo-1", "Data=/no-such/app"]);
        Assert.Equal("Mount a volume there", DirectoryEvidence.Find(settings, ["/", "/proc", "/no-such/a"])?.Remedy);
        Assert.Null(DirectoryEvidence.Find(settings, ["/", "/no-such"]));
        Assert.Null(DirectoryEvidence.Find(settings, ["/", "/no-such/app/silo-1"]));
    }

    [UnixFact]
    public void A_link_to_a_volume_counts_as_that_volume()
    {
        string link = Directory.CreateSymbolicLink(Path.Combine(_directory, "link"), "/usr/lib").FullName;
        SiloSettings settings = Read(["Name=silo-1", $"Data={link}/data"]);
        Assert.Null(DirectoryEvidence.Find(settings, ["/", "/usr"]));
        Assert.NotNull(DirectoryEvidence.Find(settings, ["/", _directory]));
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

    private static SiloSettings Read(string[] settings) => SiloSettings.Read(new ConfigurationBuilder()
        .AddCommandLine([.. settings.Select(setting => $"OrleansRaft:{setting}")]).Build(), out _)!;
}
