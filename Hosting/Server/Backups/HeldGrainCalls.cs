using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// A standby's web endpoints, hosted services and grain services already run. After the promotion, their calls to the
/// application's grains wait here until the start has ended, and so do reminders.
/// </summary>
/// <remarks>A call waits before it is sent. In its grain, it could block a startup task that calls the same grain.</remarks>
internal sealed class HeldGrainCalls(Late<ServingDriver> driver, Late<ClosedActivations> activations,
    IOptions<SiloMessagingOptions> messaging) : IOutgoingGrainCallFilter
{
    private ServingDriver Driver => driver.Value;

    /// <summary>Any filter slows all calls, and Orleans cannot remove one. So only a silo with <c>Follow</c> gets this one.</summary>
    /// <remarks>A wrapper cannot switch to a runtime without it, because Orleans' grain factory casts the
    /// runtime to its class.</remarks>
    public static void AddTo(IServiceCollection services)
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(IGrainReferenceRuntime))?.ImplementationType
            is not { } orleans)
        {
            services.AddSingleton<IOutgoingGrainCallFilter, HeldGrainCalls>();
            return;
        }
        services.AddSingleton(provider => (IGrainReferenceRuntime)(provider.GetRequiredService<BackupSettings>().Follow is null
            ? ActivatorUtilities.CreateInstance(provider, orleans)
            : ActivatorUtilities.CreateInstance(provider, orleans,
                provider.GetServices<IOutgoingGrainCallFilter>()
                    .Prepend(ActivatorUtilities.CreateInstance<HeldGrainCalls>(provider)))));
    }

    /// <summary>Lets the calls of the current asynchronous flow pass, and all that they cause on any silo.</summary>
    public static void LetPass() => RequestContext.Set(StartPass.Key, true);

    public Task Invoke(IOutgoingGrainCallContext context) =>
        Driver.State.AwaitsApplication && IsHeld(context) ? HoldAsync(context) : context.Invoke();

    /// <summary>Grains and the agents of streams run only if the start has set them going.</summary>
    private bool IsHeld(IOutgoingGrainCallContext call) => RequestContext.Get(StartPass.Key) is null
        && (call.SourceContext is null || call.SourceContext.GrainId.IsClient()
            || (call.SourceContext is GrainService service && !LifecycleSteps.IsOfOrleans(service.GetType().Assembly))
            || call.InterfaceMethod.DeclaringType == typeof(IRemindable))
        && activations.Value.IsOfApplication(call.TargetId);

    private async Task HoldAsync(IOutgoingGrainCallContext call)
    {
        CancellationToken caller = call.Request.GetCancellationToken();
        using (var limit = CancellationTokenSource.CreateLinkedTokenSource(caller))
        {
            limit.CancelAfter(call.Request.GetDefaultResponseTimeout() ?? messaging.Value.ResponseTimeout);
            await Driver.UntilAsync(state => !state.IsBeingPromoted || state.IsStopping, limit.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
        caller.ThrowIfCancellationRequested();
        // This silo may not have seen the promotion yet, while another one would already activate the grain.
        if (Driver.State is { AwaitsApplication: true } closed)
            throw new UnavailableException($"The grain {call.TargetId} is not called: {closed.Why.TrimEnd('.')}.");
        await call.Invoke();
    }
}
