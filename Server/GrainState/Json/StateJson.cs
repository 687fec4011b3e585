using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The default format of states: Orleans' JSON, with the additions that make a state read back as it was
/// written. Orleans' own JSON serializer can still read it.</summary>
internal sealed class StateJson(IServiceProvider services) : IGrainStorageSerializer
{
    private readonly JsonGrainStorageSerializer _writer = Create(services, reads: false);
    private readonly JsonGrainStorageSerializer _reader = Create(services, reads: true);

    public BinaryData Serialize<T>(T? input) => _writer.Serialize(input);

    public T? Deserialize<T>(BinaryData input) => _reader.Deserialize<T>(input);

    /// <summary>Works on a copy of the silo's JSON settings, because other providers use them too.</summary>
    private static JsonGrainStorageSerializer Create(IServiceProvider services, bool reads)
    {
        var settings = new JsonSerializerSettings(
            services.GetOptions<OrleansJsonSerializerOptions>().JsonSerializerSettings);
        if (settings.SerializationBinder is { } binder)
        {
            settings.SerializationBinder = new MissingClassBinder(binder, services.GetRequiredService<TypeResolver>(),
                services.GetOptions<TypeManifestOptions>().WellKnownTypeAliases);
        }
        IContractResolver own = settings.ContractResolver ?? new DefaultContractResolver();
        // An application that has written its own resolver decides itself which members are stored, and how.
        if (own.GetType() == typeof(DefaultContractResolver)
            || own.GetType() == typeof(CamelCasePropertyNamesContractResolver))
        {
            settings.ContractResolver = new StateContracts((DefaultContractResolver)own, settings.Converters, reads);
        }
        return new JsonGrainStorageSerializer(new OrleansJsonSerializer(
            Options.Create(new OrleansJsonSerializerOptions { JsonSerializerSettings = settings })));
    }
}
