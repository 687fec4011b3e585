using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Streaming;
using Orleans.Serialization;

namespace Orleans.Raft.Simulator;

/// <summary>One life of a process that runs the real <see cref="Streaming.Publisher"/>.</summary>
internal sealed class StreamSilo : ILoggerFactory, ILogger
{
    private const int LostEvent = 406;

    public static readonly Serializer Serializer =
        new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();

    private readonly StreamWorld _world;
    private readonly ClientProcess _process;

    public StreamSilo(StreamWorld world, ClientProcess process)
    {
        (_world, _process, Client) = (world, process, process.Client);
        ServiceProvider services = new ServiceCollection().AddLateServices()
            .AddSingleton<IKeyValueStore>(Client).AddSingleton(world.Runtime).AddSingleton(Serializer)
            .AddSingleton<ILoggerFactory>(this)
            .Configure<ClusterOptions>(options => options.ServiceId = world.Layout.Service)
            .Configure<OrleansRaftStreamOptions>(StreamWorld.Provider, world.Configure)
            .BuildServiceProvider();
        Publisher = ActivatorUtilities.CreateInstance<Publisher>(services, StreamWorld.Provider);
        // A run has so few events that its index fits the small rows of a store with states.
        Publisher.LeastValueBytes = StateWorld.MaxValueBytes;
        Rows = new StateRows(Client, StreamWorld.Service, () => Task.FromResult(true), new(Client, world.Runtime));
    }

    public KvClient Client { get; }

    public Publisher Publisher { get; }

    public StateRows Rows { get; }

    public bool HasDied => _process.Client != Client;

    /// <summary>Whether faults explain a failure.</summary>
    public bool Explains(Exception failure) =>
        failure is UnavailableException or OutcomeUnknownException or UpgradeNeededException || HasDied;

    /// <summary>Makes calls that faults may interrupt; false if they did.</summary>
    public async Task<bool> TryAsync(Func<Task> calls)
    {
        try
        {
            await calls();
            return true;
        }
        catch (Exception failure) when (Explains(failure))
        {
            return false;
        }
    }

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        _world.Trace.Note(formatter(state, exception));
        if (eventId.Id == LostEvent) _world.Ledger.NoteLoss(formatter(state, exception));
        // A reader logs an exception only if it did not expect it. A dead letter has that of its subscriber.
        else if (exception is not (null or SimulatedSubscriber.RefusalException) && !HasDied)
            _world.Violation($"{formatter(state, exception)} {exception}");
    }

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
