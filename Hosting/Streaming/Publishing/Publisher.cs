using System.Buffers.Binary;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;

namespace Orleans.Raft.Streaming;

/// <summary>Writes the events of one provider to its queues. Thread-safe.</summary>
internal sealed class Publisher(string provider, Late<IKeyValueStore> store, IOptions<ClusterOptions> cluster,
    IOptionsMonitor<OrleansRaftStreamOptions> options, Serializer serializer, ILoggerFactory loggers,
    Late<IClusterManifestProvider> manifests, Late<StoreRoom> room, Late<IClusterAdministration> administration,
    Late<ProviderCheck> providerCheck, ProviderRuntime? runtime = null, IEventTypes? types = null)
{
    public const int MostStreamIdBytes = 1024;

    /// <summary>Carries <see cref="QueueGate.IsDraining"/> from call to call, in the request context.</summary>
    public const string DrainingKey = "orleans.raft.draining";

    private readonly Lazy<IKeyValueStore> _store = new(store.GetStore);
    private readonly Lock _lock = new();
    private Task<Queues>? _queues;

    public ProviderRuntime Runtime { get; } = runtime ?? ProviderRuntime.System;

    /// <summary>The index's rows need this much.</summary>
    public int LeastValueBytes { get; set; } = 128 << 10;

    public string Provider => provider;

    public IKeyValueStore Store => _store.Value;

    public string Service => cluster.Value.ServiceId;

    public OutboxBrake Brake => LazyInitializer.EnsureInitialized(ref field, () => new(new(Store, Runtime))
    {
        CountSilos = () => manifests.OrNull?.Current.Silos.Count ?? 1,
    });

    public StoreRoom Room => room.OrNull ?? new(administration.OrNull);

    public OrleansRaftStreamOptions Options { get; } = options.Get(provider);

    public Serializer Serializer { get; } = serializer;

    /// <summary>Null on a client.</summary>
    public IEventTypes? Types { get; } = types;

    public ILogger Logger { get; } = loggers.CreateLogger("Orleans.Raft.Streaming");

    /// <summary>Reads the provider's layout once, and stores it if there is none.</summary>
    public Task<Queues> GetQueuesAsync()
    {
        // Not on the scheduler of the first caller, a grain that may be deactivated meanwhile.
        lock (_lock) return _queues is { IsFaulted: false, IsCanceled: false }
            ? _queues
            : _queues = Runtime.Start(LoadAsync);
    }

    public EventRow Serialize<T>(StreamId stream, IEnumerable<T> events, Dictionary<string, object>? context)
    {
        if (stream.FullKey.Length is 0 or > MostStreamIdBytes)
            throw new ArgumentException($"The stream's id has {stream.FullKey.Length} bytes; it must have 1 to "
                + $"{MostStreamIdBytes}. Nothing was published.", nameof(stream));
        if (context is not null && (context.ContainsKey(StartPass.Key) || context.ContainsKey(DrainingKey)))
            context = context.Where(entry => entry.Key is not (StartPass.Key or DrainingKey)).ToDictionary();
        return new EventRow(stream.ToName(), Runtime.Now,
            context is { Count: > 0 } ? Serializer.SerializeToArray(context) : [],
            [.. events.Select(item => Serializer.SerializeToArray<object?>(item))]);
    }

    /// <summary>To be awaited before these events are stored or delivered. Does nothing on a client.</summary>
    /// <inheritdoc cref="IEventTypes.RequireRecordedAsync"/>
    public async ValueTask RequireTypesAsync(IEnumerable<byte[]> events)
    {
        if (Types is null) return;
        await Types.RequireAcceptedAsync(default);
        foreach (byte[] serialized in events)
        {
            // A feed's event holds states, which are compared as such.
            if (FeedEvent.Is(serialized)) continue;
            if (TypeOf(serialized) is { } type) await Types.RequireRecordedAsync(type, default);
        }
    }

    public async Task PublishAsync(EventRow row)
    {
        byte[] bytes = row.Encode();
        if (row.Events.Length > 0) await RequireTypesAsync(row.Events);
        Queues queues = await GetQueuesAsync();
        queues.CheckSize(row.Stream, bytes.Length);
        int number = queues.NumberOf(row.Stream);
        // A row without events announces a subscription, which may be the one that drains the queue.
        if (row.Events.Length > 0) await Brake.Gate.PassAsync(queues.Keys[number], bytes.Length, default);
        await Store.EnqueueAsync(queues.EventPrefixes[number], bytes);
    }

    /// <summary>
    /// Makes a queue's reader ask a stream's subscribers where they want to go on. Orleans would ask only with the next
    /// event.
    /// </summary>
    /// <param name="asksAll">False if only new subscribers must be asked.</param>
    public async Task WakeAsync(StreamName stream, bool asksAll)
    {
        if (stream.Namespace.Length + stream.Key.Length > MostStreamIdBytes) return;
        try
        {
            await PublishAsync(
                new EventRow(stream, Runtime.Now, Context: [], Events: []) { AsksAll = asksAll });
        }
        catch (Exception failure) when (failure is KeyValueException or ObjectDisposedException)
        {
            // The subscription itself stands, so its caller must not get an error.
            StreamLog.NotWoken(Logger, stream, failure.Message);
        }
        catch (OrleansConfigurationException failure)
        {
            // The subscription stands here too, and works once a silo has the provider.
            StreamLog.NotServed(Logger, stream, failure.Message);
        }
    }

    /// <summary>Reads only the header of a serialized event.</summary>
    /// <returns>Null for a null, and for an event that cannot be read, whose delivery reports why.</returns>
    private Type? TypeOf(byte[] serialized)
    {
        using SerializerSession session = Serializer.SessionPool.GetSession();
        var reader = Reader.Create(serialized, session);
        try
        {
            return reader.ReadFieldHeader().FieldType;
        }
#pragma warning disable CA1031 // Orleans has no common exception for damaged bytes and for a type that it lacks.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }

    private async Task<Queues> LoadAsync()
    {
        int valueBytes = (await Store.GetLimitsAsync() ?? new StoreLimits()).MaxValueBytes;
        if (valueBytes < LeastValueBytes)
            throw new OrleansConfigurationException($"Streams need values of {LeastValueBytes} bytes, and this store "
                + $"allows {valueBytes}. Form it with a higher MaxValueBytes.");
        // Only clients have this service.
        if (providerCheck.OrNull is { } check)
            await check.RequireAsync(Store, Runtime, Service, provider);
        var layout = new StreamLayout(Service, provider, Options.Queues);
        byte[] key = layout.Keys.Layout;
        ReadOnlyMemory<byte>? stored = await Store.GetAsync(key);
        try
        {
            stored ??= (await Store.CompareAndSetAsync(key, expected: null, layout.Encode().AsMemory())).Current;
        }
        catch (OutcomeUnknownException failure)
        {
            // A producer must not think that its event may have been stored.
            throw new UnavailableException($"The streams '{provider}' could not be set up. {failure.Message}");
        }
        if (stored is { } row) layout = StreamLayout.Decode(key, row);
        if (layout.Queues != Options.Queues) StreamLog.QueuesStay(Logger, provider, layout.Queues, Options.Queues);
        return new Queues(layout, valueBytes - DeadLetterRow.MostOverheadBytes);
    }
}

/// <summary>The queues of a provider.</summary>
internal sealed class Queues
{
    private readonly int _mostRowBytes;

    public Queues(StreamLayout layout, int mostRowBytes)
    {
        _mostRowBytes = mostRowBytes;
        Keys = [.. Enumerable.Range(0, layout.Queues).Select(layout.Keys.Queue)];
        EventPrefixes = Array.ConvertAll(Keys, keys => ProviderKeys.Encode(keys.Events));
    }

    public QueueRowKeys[] Keys { get; }

    public byte[][] EventPrefixes { get; }

    public int NumberOf(StreamName stream) =>
        (int)(BinaryPrimitives.ReadUInt32LittleEndian(stream.Hash.ToByteArray()) % (uint)Keys.Length);

    public void CheckSize(StreamName stream, int rowBytes)
    {
        if (rowBytes > _mostRowBytes)
            throw new ArgumentException(
                $"The events for {stream} have {rowBytes} bytes with their request context; one "
                + $"call may publish {_mostRowBytes}. Nothing was published.");
    }
}
