using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets a silo start while its store is closed, so that its gateway, page and probes answer. The application's
/// <see cref="LifecycleSteps"/> wait for the promotion. It also gives the <see cref="EarlyGateway"/> its step.
/// </summary>
internal sealed class DeferringLifecycle(IServiceCollection registered, BackupSettings settings,
    Late<ServingDriver> driver, EarlyGateway gateway, ILogger<SiloLifecycleSubject> logger, ILocalSiloDetails silo)
    : SiloLifecycleSubject(logger, silo)
{
    private readonly HashSet<string> _found = [];
    private readonly List<Deferred> _waiting = [];
    private bool _hasResumed;

    /// <summary>Silos that never close get Orleans' own class. The empty task shows how Orleans names such tasks.</summary>
    public static void AddTo(ISiloBuilder silo) => silo.AddStartupTask((_, _) => Task.CompletedTask).Services.AddSingleton(
        services => services.GetRequiredService<BackupSettings>() is { To: null, Source: StoreSource.None }
            ? new SiloLifecycleSubject(
                services.GetRequiredService<ILogger<SiloLifecycleSubject>>(), services.GetRequiredService<ILocalSiloDetails>())
            : ActivatorUtilities.CreateInstance<DeferringLifecycle>(services, silo.Services));

    public override Task OnStart(CancellationToken cancellationToken = default)
    {
        if (settings.Follow is not null && FindMissingStep() is { } missing)
        {
            throw new OrleansConfigurationException($"This version of Orleans has no step '{missing}', which a standby "
                + $"must hold back. Use Orleans {Common.OrleansTie.TestedVersions}, or a newer Orleans.Raft.");
        }
        return base.OnStart(cancellationToken);
    }

    /// <summary>Runs the waiting steps as Orleans does: stage by stage, and those of one stage side by side.</summary>
    public async Task ResumeAsync(int lastStage, CancellationToken token)
    {
        while (TakeStage(lastStage) is [_, ..] steps) await Task.WhenAll(steps.Select(step => step.RunAsync(token)));
    }

    public override IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
    {
        if ((observerName, stage) is ("GatewayConnectionListener", ServiceLifecycleStage.Active))
        {
            base.Subscribe(observerName, stage, gateway.Replace(observer));
            // Orleans' step ends its subscription when it runs. It gets an empty one, because its replacement must still run in its stage.
            return default(CancellationTokenRegistration);
        }
        _found.UnionWith(LifecycleSteps.ForApplication.Select(kind => kind.Step).Where(observerName.Contains));
        return base.Subscribe(observerName, stage,
            LifecycleSteps.IsOfApplication(observerName, stage, observer) ? new Deferred(this, stage, observer) : observer);
    }

    /// <summary>Names a step whose service is registered, but which Orleans has not subscribed by that name.</summary>
    private string? FindMissingStep() => LifecycleSteps.ForApplication
        .Where(kind => registered.Any(one => one.ServiceType.Name == kind.Service))
        .Select(kind => kind.Step).FirstOrDefault(step => !_found.Contains(step));

    private List<Deferred> TakeStage(int lastStage)
    {
        lock (_waiting)
        {
            _hasResumed = _waiting is [] && lastStage == ServiceLifecycleStage.Last;
            List<Deferred> steps = _waiting.FindAll(step => step.Stage == _waiting[0].Stage && step.Stage <= lastStage);
            _waiting.RemoveRange(0, steps.Count);
            return steps;
        }
    }

    private bool TryDefer(Deferred step)
    {
        lock (_waiting)
        {
            ServingState state = driver.Value.State;
            if (state.Allows(_hasResumed ? ServingPhase.Starting : ServingPhase.Serving)) return false;
            _waiting.Add(step);
            return true;
        }
    }

    private sealed class Deferred(DeferringLifecycle owner, int stage, ILifecycleObserver inner) : ILifecycleObserver
    {
        private volatile bool _hasBegun;

        public int Stage => stage;

        public Task RunAsync(CancellationToken token)
        {
            _hasBegun = true;
            return inner.OnStart(token);
        }

        public Task OnStart(CancellationToken cancellationToken = default) =>
            owner.TryDefer(this) ? Task.CompletedTask : RunAsync(cancellationToken);

        public Task OnStop(CancellationToken cancellationToken = default) => _hasBegun ? inner.OnStop(cancellationToken) : Task.CompletedTask;
    }
}
