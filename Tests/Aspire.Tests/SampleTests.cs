using System.Net.Http.Json;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Orleans.Raft.Testing;

namespace Orleans.Raft.AspireHosting.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class SampleTests : IDisposable
{
    private static readonly string[] Silos = ["silo-1", "silo-2", "silo-3"];

    private readonly string _directory = Directory.CreateTempSubdirectory("aspire-").FullName;
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(10));
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    /// <summary>The AppHost must need only the SDK. With this path it also leaves the machine's Docker alone.</summary>
    public SampleTests() => Environment.SetEnvironmentVariable("PATH",
        Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../..")));

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Three_silos_and_a_client_keep_their_state_when_the_AppHost_restarts()
    {
        await RunAsync(async app =>
        {
            foreach ((int earlier, string silo) in Silos.Index())
                Assert.Equal($"{earlier + 1}", await SendAsync(app, HttpMethod.Post, silo, "/counters/a"));
            await SendAsync(app, HttpMethod.Put, "notes", "/notes/a?text=hello");
        });
        Assert.All(Silos, silo => Assert.True(Directory.Exists(Path.Combine(_directory, "counters", silo, "store"))));
        await RunAsync(async app =>
        {
            Assert.Equal(new Counter(3, HasReminder: true),
                await _http.GetFromJsonAsync<Counter>(new Uri(app.GetEndpoint("silo-2", "http"), "/counters/a")));
            Assert.Equal("hello", await SendAsync(app, HttpMethod.Get, "notes", "/notes/a"));
        });
    }

    public void Dispose()
    {
        _http.Dispose();
        _deadline.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Aspire starts a project with <c>dotnet run</c>, which costs more than the project's own work.</summary>
    private static void StartDirectly(IResourceBuilder<ProjectResource> project)
    {
        var file = new FileInfo(project.Resource.GetProjectMetadata().ProjectPath);
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        project.WithAnnotation(new ExecutableAnnotation { Command = "dotnet", WorkingDirectory = file.DirectoryName! })
            .WithArgs(Path.Combine("bin", output.Parent!.Name, output.Name,
                $"Orleans.Raft.{Path.ChangeExtension(file.Name, "dll")}"));
    }

    private async Task RunAsync(Func<DistributedApplication, Task> work)
    {
        // Other suites choose their ports outside this range, and do so while the silos start.
        string[] settings = [$"OrleansRaft:DataDirectory={_directory}", "ASPIRE_PROXYLESS_ENDPOINT_PORT_RANGE=31000-32767"];
        await using IDistributedApplicationTestingBuilder builder =
            await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(settings, _deadline.Token);
        foreach (ProjectResource project in builder.Resources.OfType<ProjectResource>())
        {
            builder.CreateResourceBuilder(project).WithEnvironment("Logging__LogLevel__Default", "Warning");
            if (!Effort.IsThorough) StartDirectly(builder.CreateResourceBuilder(project));
        }
        await using DistributedApplication app = await builder.BuildAsync(_deadline.Token);
        await app.StartAsync(_deadline.Token);
        foreach (string resource in Silos.Append("notes"))
        {
            await app.ResourceNotifications
                .WaitForResourceHealthyAsync(resource, WaitBehavior.StopOnResourceUnavailable, _deadline.Token);
        }
        await work(app);
        await app.StopAsync(_deadline.Token);
    }

    private async Task<string> SendAsync(DistributedApplication app, HttpMethod method, string resource, string path)
    {
        using var request = new HttpRequestMessage(method, new Uri(app.GetEndpoint(resource, "http"), path));
        using HttpResponseMessage response = await _http.SendAsync(request, _deadline.Token);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(_deadline.Token);
    }

    private sealed record Counter(long Value, bool HasReminder);
}
