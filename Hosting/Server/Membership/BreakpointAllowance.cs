using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps a developer's silo from being declared dead at a breakpoint. It is the other silos that would do so. A silo
/// therefore says in its manifest how long it may pause, and all silos wait that long while it is a member. A silo
/// whose process has ended is noticed as soon as ever, because its connections close.
/// </summary>
internal sealed class BreakpointAllowance(
    IClusterManifestProvider manifests, IOptionsMonitor<ClusterMembershipOptions> membership)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const string Property = "orleans-raft-pause-seconds";

    private readonly CancellationTokenSource _stopping = new();
    private Task _following = Task.CompletedTask;

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, BreakpointAllowance>();
        services.AddSingleton<IGrainPropertiesProvider>(provider => new Announcer(
            SecondsFor(Debugger.IsAttached, provider.GetService<IHostEnvironment>()?.IsDevelopment() == true)));
    }

    /// <summary>
    /// In Development a debugger may be attached later. But such silos also get deployed by mistake, so they get no
    /// more than Orleans' own default.
    /// </summary>
    internal static int SecondsFor(bool hasDebugger, bool isDevelopment) => hasDebugger ? 600 : isDevelopment ? 60 : 0;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        "OrleansRaft.Breakpoints", ServiceLifecycleStage.AfterRuntimeGrainServices, _ =>
        {
            _following = FollowAsync(_stopping.Token);
            return Task.CompletedTask;
        }, async _ =>
        {
            await _stopping.CancelAsync();
            await _following;
        });

    public void Dispose()
    {
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private static int SecondsOf(GrainManifest manifest) =>
        int.TryParse(SiloProperties.Read(manifest, Property), CultureInfo.InvariantCulture, out int seconds)
            ? seconds
            : 0;

    /// <summary>Orleans reads the timeout anew for each probe's result.</summary>
    private async Task FollowAsync(CancellationToken stopping)
    {
        ClusterMembershipOptions options = membership.CurrentValue;
        (TimeSpan usual, int probes) = (options.MaxProbeTimeout, Math.Max(options.NumMissedProbesLimit, 1));
        try
        {
            await foreach (ClusterManifest cluster in manifests.Updates.WithCancellation(stopping))
            {
                int seconds = cluster.Silos.Values.Append(manifests.LocalGrainManifest).Max(SecondsOf);
                TimeSpan needed = TimeSpan.FromSeconds(seconds) / probes;
                options.MaxProbeTimeout = needed > usual ? needed : usual;
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The silo stops.
        }
    }

    private sealed class Announcer(int seconds) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (seconds > 0 && SiloProperties.AreOn(grainClass))
                properties[Property] = seconds.ToString(CultureInfo.InvariantCulture);
        }
    }
}
