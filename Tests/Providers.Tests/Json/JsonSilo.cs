using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The default format as a silo has it that has just started, and as version 0.3.0 has it.</summary>
internal sealed class JsonSilo : IKeyedServiceProvider, ILogger<StateJsonLog>
{
    private readonly IServiceProvider _silo;
    private readonly OrleansJsonSerializerOptions _options;
    private readonly JsonSerializerSettings _oldWrites;
    private readonly JsonSerializerSettings _oldReads;

    public JsonSilo(IServiceProvider silo, Action<JsonSerializerSettings>? configure = null, string? service = null)
    {
        (_silo, Service) = (silo, service ?? $"{Guid.NewGuid():N}");
        Json = new StateJson(new(this), new(new(this), new(this)), Runtime);
        var settings = new JsonSerializerSettings(
            silo.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings);
        configure?.Invoke(settings);
        _options = new() { JsonSerializerSettings = settings };
        IContractResolver resolver = settings.ContractResolver ?? new DefaultContractResolver();
        _oldWrites =
            new(settings) { ContractResolver = new StateContracts(resolver, settings, reads: false) };
        _oldReads = new(settings) { ContractResolver = new StateContracts(resolver, settings, reads: true) };
    }

    public string Service { get; }

    public StateJson Json { get; }

    public ConcurrentQueue<string> Warnings { get; } = [];

    public IConfiguration Settings { get; } = new ConfigurationBuilder().AddInMemoryCollection().Build();

    /// <summary>Null for the silo's own.</summary>
    public KeyValue.IKeyValueStore? Store { get; init; }

    private Extensions.ProviderRuntime Runtime => _silo.GetRequiredService<Extensions.ProviderRuntime>();

    private StateCodecs Codecs => LazyInitializer.EnsureInitialized(ref field, NewCodecs);

    /// <param name="roots">Null for those that the silo's grains declare.</param>
    public TypeCheck NewTypeCheck(StoredRoot[]? roots) => new(Runtime, new(this), new(this), new(this), new(this),
        new(this), new(this), new(this), new(this), NullLogger<TypeCheck>.Instance, Settings)
    {
        Roots = roots,
    };

    public string Write<T>(T state) => Json.Serialize(state).ToString();

    public T Read<T>(string json) => Json.Deserialize<T>(new BinaryData(json))!;

    public T Copy<T>(T state) => Read<T>(Write(state));

    public string WriteOld<T>(T state) =>
        new BinaryData(JsonConvert.SerializeObject(state, typeof(T), _oldWrites)).ToString();

    public T ReadOld<T>(string json) => JsonConvert.DeserializeObject<T>(json, _oldReads)!;

    public object? GetService(Type serviceType) =>
        serviceType == typeof(ILogger<StateJsonLog>) ? this
        : serviceType == typeof(IOptions<OrleansJsonSerializerOptions>) ? Options.Create(_options)
        : serviceType == typeof(IOptions<ClusterOptions>) ? Options.Create(new ClusterOptions { ServiceId = Service })
        : serviceType == typeof(KeyValue.IKeyValueStore) && Store is not null ? Store
        : serviceType == typeof(ITypeCheck) ? NewTypeCheck(roots: null)
        : serviceType == typeof(StateCodecs) ? Codecs
        : serviceType == typeof(TypeRecorder) ? ProviderServices.NewRecorder(this)
        : serviceType == typeof(BuildRecord) ? new BuildRecord(Runtime, new(this), new(this), new(this), new(this))
        : serviceType == typeof(IConfiguration) ? Settings
        : _silo.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) =>
        serviceKey is OrleansRaftStateOptions.JsonSerializerKey
            ? Json
            : ((IKeyedServiceProvider)_silo).GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        GetKeyedService(serviceType, serviceKey)!;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => Warnings.Enqueue(formatter(state, exception));

    private StateCodecs NewCodecs()
    {
        var log = new StateJsonLog(this);
        var names = new MemberNames(new(this), this.GetRequiredService<IOptions<ClusterOptions>>(), Runtime, log);
        return new(log, names, _silo.GetRequiredService<Serializer>(), _silo.GetRequiredService<TypeResolver>(),
            Options.Create(_options), _silo.GetRequiredService<IOptions<TypeManifestOptions>>(), Settings);
    }
}
