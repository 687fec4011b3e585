using System.Globalization;
using Orleans.Metadata;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Tells whether all silos can read an <see cref="AtomicEnvelope"/>, which 0.7.0 cannot. Thread-safe.</summary>
/// <remarks>
/// The caller must know this before it sends. Such a silo's error looks like that for an unreadable reply, after which
/// the call must not be sent again.
/// </remarks>
internal sealed class SiloReleases(IClusterManifestProvider manifests, TimeProvider time)
{
    /// <summary>The grain property in which a silo's manifest has the highest feature level that it knows.</summary>
    public const string LevelProperty = "orleans-raft-level";

    private const int FirstLevel = 7;

    /// <summary>Orleans drops the manifest of a silo that is stopping, while calls still reach it.</summary>
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(30);

    private volatile Seen? _seen;
    private long _oldSiloSeenAt;

    public bool AllReadEnvelopes()
    {
        ClusterManifest current = manifests.Current;
        if (_seen is not { } seen || seen.Manifest != current)
        {
            _seen = seen = new(current, current.Silos.Values.SelectMany(silo => silo.Grains.Values).Any(grain =>
                grain.Properties.TryGetValue(LevelProperty, out string? level)
                && int.Parse(level, CultureInfo.InvariantCulture) < FirstLevel));
        }
        if (seen.HasOldSilo) Volatile.Write(ref _oldSiloSeenAt, time.GetTimestamp());
        return Volatile.Read(ref _oldSiloSeenAt) is var at && (at == 0 || time.GetElapsedTime(at) > StopTime);
    }

    private sealed record Seen(ClusterManifest Manifest, bool HasOldSilo);
}
