using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Web;

/// <summary>The dashboard and the API on a port of their own, for the programs that are no web applications.</summary>
internal sealed class WebServer(WebApplication application) : IAsyncDisposable
{
    /// <summary>Fits a range whose two longest keys are percent-encoded.</summary>
    private const int RequestLineBytes = 32 << 10;

    /// <summary>The id of a watch's event grows with the number of groups.</summary>
    private const int HeaderBytes = 512 << 10;

    private const int MostConnections = 1000;

    /// <summary>What a connection buffers while its request waits for memory. Kestrel's default is 1 MiB.</summary>
    private const int ReadAheadBytes = 64 << 10;

    public string Address => application.Urls.First();

    /// <param name="services">Has the parts of a <see cref="Backend"/>, and in tests a <see cref="RequestMemory"/>.
    /// </param>
    /// <exception cref="IOException">The port is in use.</exception>
    public static async Task<WebServer> StartAsync(IServiceProvider services, Gate gate, IPEndPoint endpoint,
        ILoggerFactory loggers, Action<ListenOptions>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(server =>
        {
            server.AddServerHeader = false;
            server.Limits.MaxRequestLineSize = RequestLineBytes;
            server.Limits.MaxRequestHeadersTotalSize = HeaderBytes;
            server.Limits.MaxConcurrentConnections = MostConnections;
            server.Listen(endpoint, listener => configure?.Invoke(listener));
        }).UseSockets(sockets => sockets.MaxReadBufferSize = ReadAheadBytes);
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime, OwnedLifetime>()
            .AddSingleton(loggers.CreateLogger<Site>())
            .Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromSeconds(2));
        WebApplication application = builder.Build();
        try
        {
            RequestMemory memory = services.GetService<RequestMemory>() ?? RequestMemory.OfProcess;
            new Site(Backend.Of(services), gate, memory) { IsAlone = true }.Map(application, "");
            await application.StartAsync();
            return new WebServer(application);
        }
        catch (Exception failure)
        {
            await application.DisposeAsync();
            if (failure is System.Net.Sockets.SocketException)
                throw new IOException($"{endpoint} cannot be listened on: {failure.Message}", failure);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await application.StopAsync();
        await application.DisposeAsync();
    }

    /// <summary>Leaves signals to the program.</summary>
    private sealed class OwnedLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
