using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Journaling;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Runs the builds of an application one after the other, as a silo in Development with one data folder.
/// </summary>
internal sealed class CompiledSilo : IDisposable, ILogger<StartRefusal>
{
    private static readonly MetadataReference[] s_references =
    [
        .. Release.References,
        .. new[]
        {
            typeof(Grain), typeof(PersistentStateAttribute), typeof(CompiledSilo), typeof(IClusterClient),
            typeof(DurableGrain), typeof(Grains.Interfaces.PersistentDictionaryAttribute),
        }.Select(type => MetadataReference.CreateFromFile(type.Assembly.Location)),
    ];

    private readonly int[] _ports = [Ports.FreePort(), Ports.FreePort(), Ports.FreePort()];

    public string Folder { get; } = Directory.CreateTempSubdirectory("compiled-").FullName;

    /// <summary>What the last start has told its user; null unless it was refused.</summary>
    public string? LoggedRefusal { get; private set; }

    public static Assembly Compile(string project, string source) => Release.Compile(project, source, s_references);

    public static T GrainOf<T>(IHost host, string type) where T : IGrain => host.Services
        .GetRequiredService<IGrainFactory>()
        .GetGrain<T>(GrainId.Create(GrainType.Create(type), GrainIdKeyExtensions.CreateIntegerKey(1)));

    public async Task<T> RunAsync<T>(
        Assembly build, Func<IHost, Task<T>> work, Action<ISiloBuilder>? configure = null, params string[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new()
        {
            ApplicationName = build.GetName().Name,
            EnvironmentName = Environments.Development,
            Args = [$"OrleansRaft:DataDirectory={Folder}", $"OrleansRaft:SiloPort={_ports[0]}",
                $"OrleansRaft:GatewayPort={_ports[1]}", $"OrleansRaft:SeedPort={_ports[2]}", .. settings],
        });
        builder.UseOrleans(silo =>
        {
            MovingCluster.Patient(silo.UseOrleansRaft());
            configure?.Invoke(silo);
        });
        Type manifest = typeof(IConfigureOptions<TypeManifestOptions>);
        builder.Services.AddSingleton(manifest, build.GetTypes().Single(manifest.IsAssignableFrom))
            .AddSingleton<TypeResolver>(new MovedClassResolver(new BuildResolver(build)))
            .AddSingleton<ILogger<StartRefusal>>(this)
            .PostConfigure<TypeManifestOptions>(types =>
                types.InterfaceImplementations.RemoveWhere(type => type.Assembly == typeof(CompiledSilo).Assembly));

        LoggedRefusal = null;
        using IHost host = builder.Build();
        await host.StartAsync();
        try
        {
            return await work(host);
        }
        finally
        {
            await host.StopAsync();
        }
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => LoggedRefusal = formatter(state, exception);

    /// <summary>The earlier builds are still loaded in this process, so their classes must be hidden.</summary>
    private sealed class BuildResolver(Assembly build) : TypeResolver
    {
        private readonly CachedTypeResolver _others = new();

        public override Type ResolveType(string name) =>
            TryResolveType(name, out Type type) ? type : throw new TypeLoadException(name);

        public override bool TryResolveType(string name, out Type type)
        {
            type = Type.GetType(name, FindAssembly, FindClass, throwOnError: false)!;
            return type is not null;
        }

        private Assembly FindAssembly(AssemblyName name) =>
            name.Name == build.GetName().Name ? build : Assembly.Load(name);

        private Type? FindClass(Assembly? assembly, string name, bool ignoresCase)
        {
            if ((assembly ?? build).GetType(name) is { } own) return own;
            if (assembly is not null || !name.Contains('.') || !_others.TryResolveType(name, out Type? other))
                return null;
            return AssemblyLoadContext.GetLoadContext(other.Assembly) == AssemblyLoadContext.Default ? other : null;
        }
    }
}
