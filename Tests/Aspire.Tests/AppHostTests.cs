using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Orleans;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.AspireHosting.Tests;

public sealed class AppHostTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("apphost-").FullName;
    private readonly IDistributedApplicationBuilder _builder;
    private readonly OrleansService _orleans;

    public AppHostTests()
    {
        _builder = CreateBuilder();
        _orleans = _builder.AddOrleans("shop");
    }

    [Fact]
    public async Task One_call_gives_a_silo_all_providers_and_a_directory_below_the_AppHost()
    {
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        await PrepareStartAsync();
        Dictionary<string, string> silo = await SettingsOfAsync("silo-1");
        Assert.All(["Clustering", "GrainStorage__Default", "GrainStorage__PubSubStore", "Reminders", "GrainDirectory__Default"],
            section => Assert.Equal("OrleansRaft", silo[$"Orleans__{section}__ProviderType"]));
        Assert.Equal(Path.Combine(_directory, ".orleans-raft", "shop", "silo-1"), silo["OrleansRaft__DataDirectory"]);
        Assert.Equal(("shop", "shop"), (silo["Orleans__ServiceId"], silo["Orleans__ClusterId"]));
    }

    [Fact]
    public async Task A_client_gets_the_ids_and_the_seeds_of_silos_that_are_added_after_it()
    {
        _builder.AddProject<Projects.Notes>("notes").WithReference(_orleans.WithOrleansRaft().AsClient());
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        _builder.AddProject<Projects.Counter>("other").WithReference(_orleans);
        await PrepareStartAsync();
        Dictionary<string, string> client = await SettingsOfAsync("notes");
        Assert.Equal("127.0.0.1:{silo-1.bindings.orleans-raft-seed.port},127.0.0.1:{other.bindings.orleans-raft-seed.port}",
            client["OrleansRaft__Seeds"]);
        Assert.Equal(("shop", "shop"), (client["Orleans__ServiceId"], client["Orleans__ClusterId"]));
        Assert.DoesNotContain("OrleansRaft__DataDirectory", client.Keys);
    }

    [Fact]
    public async Task Silos_get_a_secret_and_clients_a_token_from_files_that_are_made_once()
    {
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        _builder.AddProject<Projects.Notes>("notes").WithReference(_orleans.AsClient());
        await PrepareStartAsync();
        Dictionary<string, string> silo = await SettingsOfAsync("silo-1"), client = await SettingsOfAsync("notes");
        string[] files = [silo["OrleansRaftSecretFile"], client["OrleansRaft__TokenFile"]];
        Assert.Equal(files[1], silo["OrleansRaft__DataTokenFile"]);
        Assert.DoesNotContain(files[0], client.Values);
        string[] texts = [.. files.Select(File.ReadAllText)];
        Assert.Matches("^[0-9a-f]{64}\nort1_[0-9a-f]{64}\n$", string.Concat(texts));
        Assert.Equal("*\n", await File.ReadAllTextAsync(Path.GetFullPath("../.gitignore", files[0])));
        foreach (string file in files)
        {
            if (!OperatingSystem.IsWindows())
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        }

        new ClusterDirectory(CreateBuilder().AddOrleans("shop")).OpenCredentials();
        Assert.Equal(texts, files.Select(File.ReadAllText));
    }

    [Fact]
    public async Task The_developers_own_secret_stays()
    {
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo")[0].WithEnvironment("OrleansRaft__Secret", "mine");
        _builder.AddProject<Projects.Notes>("notes").WithReference(_orleans.AsClient())
            .WithEnvironment("OrleansRaftSecretFile", "mine");
        await PrepareStartAsync();
        Assert.DoesNotContain("OrleansRaftSecretFile", (await SettingsOfAsync("silo-1")).Keys);
        Assert.DoesNotContain("OrleansRaft__TokenFile", (await SettingsOfAsync("notes")).Keys);
    }

    [Fact]
    public async Task The_developers_own_ids_and_providers_stay()
    {
        _orleans.WithServiceId(_builder.AddParameter("shop-service-id", "mine")).WithMemoryGrainStorage("default")
            .WithMemoryReminders().AddOrleansRaftSilos<Projects.Counter>("silo");
        _orleans.WithClusterId("blue");
        await PrepareStartAsync();
        Dictionary<string, string> silo = await SettingsOfAsync("silo-1");
        Assert.Equal(("{shop-service-id.value}", "blue"), (silo["Orleans__ServiceId"], silo["Orleans__ClusterId"]));
        Assert.Equal("Memory", silo["Orleans__GrainStorage__Default__ProviderType"]);
        Assert.Equal("Memory", silo["Orleans__Reminders__ProviderType"]);
    }

    [Fact]
    public void Only_the_first_silo_has_the_port_of_the_launch_profile() => Assert.Equal([5000, null, null],
        _orleans.AddOrleansRaftSilos<ProjectWithPort>("silo", 3).Select(silo =>
            silo.Resource.Annotations.OfType<EndpointAnnotation>().Single(endpoint => endpoint.Name == "http").Port));

    [Theory]
    [InlineData("silo", 1, "silo-2, silo-3")]
    [InlineData("renamed", 3, "silo-1, silo-2, silo-3")]
    public async Task An_AppHost_that_lacks_silos_of_an_earlier_run_is_refused(string name, int count, string missing)
    {
        _builder.Configuration["OrleansRaft:DataDirectory"] = "state";
        foreach (string silo in new[] { "silo-1", "silo-2", "silo-3" })
        {
            string folder = Directory.CreateDirectory(Path.Combine(_directory, "state", "shop", silo)).FullName;
            await File.WriteAllTextAsync(Path.Combine(folder, "silo.state"), "");
        }
        _orleans.AddOrleansRaftSilos<Projects.Counter>(name, count);
        await AssertRefusedAsync($"silos that this AppHost does not run: {missing}.");
    }

    [Fact]
    public async Task The_start_waits_for_the_silos_of_an_earlier_run_to_stop()
    {
        using FileStream held = HoldSilosLock();
        _builder.Services.AddSingleton<TimeProvider>(new ImpatientClock(passed =>
        {
            if (passed > TimeSpan.FromSeconds(20)) held.Dispose();
        }));
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        await PrepareStartAsync();
        Assert.False(held.CanRead);
    }

    [Fact]
    public async Task A_directory_that_another_AppHost_keeps_using_is_refused()
    {
        using FileStream held = HoldSilosLock();
        _builder.Services.AddSingleton<TimeProvider>(new ImpatientClock(_ => { }));
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        await AssertRefusedAsync("Running silos still use");
    }

    [Fact]
    public Task Replicas_of_a_silo_are_refused()
    {
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo")[0].WithReplicas(3);
        return AssertRefusedAsync("The silo 'silo-1' has replicas");
    }

    [Fact]
    public Task A_container_is_refused()
    {
        _orleans.AddOrleansRaftSilos<Projects.Counter>("silo");
        _builder.AddContainer("web", "web").WithReference(_orleans.AsClient());
        return AssertRefusedAsync("'web' is a container");
    }

    [Fact]
    public Task A_client_without_a_silo_is_refused()
    {
        _builder.AddProject<Projects.Notes>("notes").WithReference(_orleans.WithOrleansRaft().AsClient());
        return AssertRefusedAsync("which has no silo");
    }

    [Fact]
    public Task Another_clustering_is_refused_in_either_order()
    {
        _orleans.WithOrleansRaft().WithDevelopmentClustering();
        Assert.Throws<InvalidOperationException>(_builder.AddOrleans("other").WithDevelopmentClustering().WithOrleansRaft);
        return AssertRefusedAsync("'shop' has both Orleans.Raft and another clustering");
    }

    [Fact]
    public void Publishing_is_refused() => Assert.StartsWith("Aspire cannot publish the Orleans service 'shop'",
        Assert.Throws<NotSupportedException>(() =>
            CreateBuilder("--operation", "publish").AddOrleans("shop").AddOrleansRaftSilos<Projects.Counter>("silo")).Message);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private IDistributedApplicationBuilder CreateBuilder(params string[] arguments) =>
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args = arguments,
            // Aspire reads the paths of its own programs from this assembly.
            AssemblyName = typeof(Projects.AppHost).Assembly.FullName,
            ProjectDirectory = _directory,
            DisableDashboard = true,
        });

    private FileStream HoldSilosLock()
    {
        string store = Directory.CreateDirectory(Path.Combine(_directory, ".orleans-raft/shop/silo-1/store")).FullName;
        return new FileStream(Path.Combine(store, "lock"), FileMode.Create, FileAccess.ReadWrite, FileShare.None);
    }

    /// <summary>Takes the step of an AppHost's start that comes before any process is started.</summary>
    private async Task PrepareStartAsync()
    {
        await using DistributedApplication app = _builder.Build();
        await _builder.Eventing.PublishAsync(
            new BeforeStartEvent(app.Services, app.Services.GetRequiredService<DistributedApplicationModel>()));
    }

    private async Task AssertRefusedAsync(string reason) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<InvalidOperationException>(PrepareStartAsync)).Message);

    /// <summary>Values that exist only in a running AppHost are given as Aspire's expressions for them.</summary>
    private async Task<Dictionary<string, string>> SettingsOfAsync(string name)
    {
        IResource resource = _builder.Resources.Single(resource => resource.Name == name);
        var context = new EnvironmentCallbackContext(_builder.ExecutionContext, resource);
        foreach (EnvironmentCallbackAnnotation annotation in resource.Annotations.OfType<EnvironmentCallbackAnnotation>())
            await annotation.Callback(context);
        return context.EnvironmentVariables.ToDictionary(setting => setting.Key,
            setting => (setting.Value as IManifestExpressionProvider)?.ValueExpression ?? $"{setting.Value}",
            StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Whenever a timer is set, ten seconds pass and the timer fires.</summary>
    private sealed class ImpatientClock(Action<TimeSpan> advanced) : TimeProvider
    {
        private TimeSpan _passed;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _passed.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            advanced(_passed += TimeSpan.FromSeconds(10));
            return base.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }

    private sealed class ProjectWithPort : IProjectMetadata
    {
        public string ProjectPath => new Projects.Counter().ProjectPath;

        public LaunchSettings LaunchSettings => new()
        {
            Profiles = { ["http"] = new LaunchProfile { CommandName = "Project", ApplicationUrl = "http://localhost:5000" } },
        };
    }
}
