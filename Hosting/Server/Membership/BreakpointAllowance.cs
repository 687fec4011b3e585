using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps a developer's silo from being declared dead at a breakpoint. It is the other silos that would do so. A silo
/// therefore says in its manifest how long it may pause, and all silos wait that long while it is a member. A manifest
/// cannot change, so a silo calls the others when a debugger is attached later. A silo whose process has ended is
/// noticed as soon as ever, because its connections close. Thread-safe.
/// </summary>
internal sealed class BreakpointAllowance(
    IClusterManifestProvider manifests, IOptionsMonitor<ClusterMembershipOptions> membership,
    Late<DebuggerPeers> peers, Late<ILocalSiloDetails> self)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private const string Property = "orleans-raft-pause-seconds";

    /// <summary>.NET has no event for a debugger that attaches.</summary>
    private static readonly TimeSpan DebuggerPeriod = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly HashSet<SiloAddress> _debugged = [];
    private readonly TimeSpan _usualTimeout = membership.CurrentValue.MaxProbeTimeout;
    private Task _following = Task.CompletedTask;

    /// <summary>Tests replace it.</summary>
    public Func<bool> HasDebugger { private get; set; } = () => Debugger.IsAttached;

    public static void AddTo(IServiceCollection services)
    {
        services.AddLateServices().AddSingleton<BreakpointAllowance>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider =>
            provider.GetRequiredService<BreakpointAllowance>());
        services.AddGrainService<DebuggerPeer>().QuietGrainService<DebuggerPeer>().AddSingleton<DebuggerPeers>();
        services.AddSingleton<IGrainPropertiesProvider>(provider => new Announcer(
            SecondsFor(Debugger.IsAttached, provider.GetService<IHostEnvironment>()?.IsDevelopment() == true)));
    }

    /// <summary>Silos in Development also get deployed by mistake, so they get only Orleans' own default.</summary>
    internal static int SecondsFor(bool hasDebugger, bool isDevelopment) => hasDebugger ? 600 : isDevelopment ? 60 : 0;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        "OrleansRaft.Breakpoints", ServiceLifecycleStage.AfterRuntimeGrainServices, _ =>
        {
            _following = Task.WhenAll(FollowAsync(_stopping.Token), WatchDebuggerAsync(_stopping.Token));
            return Task.CompletedTask;
        }, async _ =>
        {
            await _stopping.CancelAsync();
            try
            {
                await _following;
            }
            catch (OperationCanceledException)
            {
                // That is how both loops end.
            }
        });

    public void SetDebugged(SiloAddress silo, bool isDebugged)
    {
        lock (_lock) _ = isDebugged ? _debugged.Add(silo) : _debugged.Remove(silo);
        Apply();
    }

    public void Dispose()
    {
        // The container disposes this object once for each of its two registrations.
        if (!_stopping.IsCancellationRequested) _stopping.Cancel();
        _stopping.Dispose();
    }

    /// <summary>Null for a silo that does not use this class.</summary>
    private static int? SecondsOf(GrainManifest manifest) =>
        int.TryParse(SiloProperties.Read(manifest, Property), CultureInfo.InvariantCulture, out int seconds)
            ? seconds
            : null;

    /// <summary>Orleans reads the timeout anew for each probe's result.</summary>
    private void Apply()
    {
        ClusterMembershipOptions options = membership.CurrentValue;
        lock (_lock)
        {
            ClusterManifest cluster = manifests.Current;
            int seconds = Math.Max(
                cluster.Silos.Values.Append(manifests.LocalGrainManifest).Max(SecondsOf) ?? 0,
                SecondsFor(_debugged.Any(cluster.Silos.ContainsKey), isDevelopment: false));
            TimeSpan needed = TimeSpan.FromSeconds(seconds) / Math.Max(options.NumMissedProbesLimit, 1);
            options.MaxProbeTimeout = needed > _usualTimeout ? needed : _usualTimeout;
        }
    }

    private async Task FollowAsync(CancellationToken stopping)
    {
        await foreach (ClusterManifest _ in manifests.Updates.WithCancellation(stopping)) Apply();
    }

    private async Task WatchDebuggerAsync(CancellationToken stopping)
    {
        HashSet<SiloAddress> told = [];
        using var timer = new PeriodicTimer(DebuggerPeriod);
        while (await timer.WaitForNextTickAsync(stopping))
        {
            bool isDebugged = HasDebugger();
            if (!isDebugged && told.Count == 0) continue;
            SiloAddress[] silos =
                [.. manifests.Current.Silos.Where(silo => SecondsOf(silo.Value) is not null).Select(silo => silo.Key)];
            told.IntersectWith(silos);
            foreach (SiloAddress silo in silos.Where(silo => told.Contains(silo) != isDebugged))
            {
                if (await TellAsync(silo, isDebugged).WaitAsync(stopping))
                    _ = isDebugged ? told.Add(silo) : told.Remove(silo);
            }
        }
    }

    /// <returns>False if the silo has not answered. It is then told in the next round.</returns>
    private async Task<bool> TellAsync(SiloAddress silo, bool isDebugged)
    {
        try
        {
            await peers.Value.Of(silo).SetDebugged(self.Value.SiloAddress, isDebugged);
            return true;
        }
        catch (Exception failure) when (failure.IsOfTransport())
        {
            return false;
        }
    }

    private sealed class Announcer(int seconds) : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (SiloProperties.AreOn(grainClass)) properties[Property] = seconds.ToString(CultureInfo.InvariantCulture);
        }
    }
}
