using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets a silo start while its store is closed, so that its gateway, page and probes answer. The steps of the start that use
/// the store for the application wait for the <see cref="ApplicationGate"/>. It also gives the <see cref="EarlyGateway"/> its step.
/// </summary>
internal sealed class DeferringLifecycle(ApplicationGate gate, EarlyGateway gateway, ILogger<SiloLifecycleSubject> logger, ILocalSiloDetails silo)
    : SiloLifecycleSubject(logger, silo)
{
    /// <summary>Parts of the names under which startup tasks, stream providers and durable jobs subscribe.</summary>
    private static readonly string[] s_deferred = ["StartupTask", "PersistentStreamProvider", "OrleansRaft.Streams.", "DurableJobManager"];

    /// <summary>Other silos get Orleans' own class.</summary>
    public static SiloLifecycleSubject Choose(IServiceProvider services) =>
        services.GetRequiredService<BackupSettings>() is { MayClose: true } or { RestoreFrom: not null }
            ? ActivatorUtilities.CreateInstance<DeferringLifecycle>(services)
            : new SiloLifecycleSubject(
                services.GetRequiredService<ILogger<SiloLifecycleSubject>>(), services.GetRequiredService<ILocalSiloDetails>());

    public override IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
    {
        if ((observerName, stage) is ("GatewayConnectionListener", ServiceLifecycleStage.Active))
        {
            base.Subscribe(observerName, stage, gateway.Replace(observer));
            // Orleans' step ends its subscription when it runs. It gets an empty one, because its replacement must still run in its stage.
            return default(CancellationTokenRegistration);
        }
        return base.Subscribe(observerName, stage,
            Array.Exists(s_deferred, name => observerName.Contains(name, StringComparison.Ordinal)) ? new Deferred(gate, observer) : observer);
    }

    private sealed class Deferred(ApplicationGate gate, ILifecycleObserver inner) : ILifecycleObserver
    {
        private volatile bool _hasBegun;

        public Task OnStart(CancellationToken cancellationToken = default) => gate.RunOrDeferAsync(token =>
        {
            _hasBegun = true;
            return inner.OnStart(token);
        }, cancellationToken);

        public Task OnStop(CancellationToken cancellationToken = default) => _hasBegun ? inner.OnStop(cancellationToken) : Task.CompletedTask;
    }
}
