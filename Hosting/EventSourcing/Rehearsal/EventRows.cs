using System.Globalization;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.EventSourcing;

/// <summary>The events and snapshots of one event store, for a rehearsal. A grain's rows come in this order: its head,
/// its events, its snapshot, and the snapshot's shape.</summary>
internal sealed class EventRows(string provider, StateTrials trials, GrainClasses grains, TypeResolver types,
    IOptions<ClusterOptions> cluster, IOptionsMonitor<OrleansRaftEventStoreOptions> storeOptions) : IRehearsedRows
{
    private readonly string _prefix = ProviderKeys.Prefix("events", cluster.Value.ServiceId, provider);
    private readonly Dictionary<string, Classes?> _classes = [];
    private (string Grain, LogHead Head) _log = ("", LogHead.Empty);
    private bool _hasFirstEvent;

    /// <summary>A snapshot that the grain loads only if its shape fits.</summary>
    private Snapshot? _replaceable;

    public bool Takes(string key) => key.StartsWith(_prefix, StringComparison.Ordinal);

    public async ValueTask CheckAsync(string key, ReadOnlyMemory<byte> value)
    {
        if (key[_prefix.Length..].Split('/') is not [_, var type, var grain, var part, .. var rest])
        {
            trials.Findings.CountUnknownKey();
            return;
        }
        (string id, byte[] row) = ($"{type}/{grain}", ProviderKeys.Encode(key));
        if (part == "head" && trials.Shared.ValueOf(key, value) is { } head)
            (_log, _hasFirstEvent, _replaceable) = ((id, LogHead.Decode(row, head)), false, null);
        // Other rows are left over from a clear, or from an append that did not finish.
        if (id != _log.Grain || rest is not [var generation, ..] || NumberOf(generation) != _log.Head.Generation
            || (part == "log" && (rest is not [_, var index] || NumberOf(index) >= _log.Head.Count))) return;
        if (!_classes.TryGetValue(type, out Classes? classes)) _classes[type] = classes = FindClasses(type);
        if (part == "log")
        {
            _hasFirstEvent |= NumberOf(rest[1]) == 0;
            await RunAsync(classes?.Events, new("event", type, grain), value);
        }
        else if (trials.Shared.ValueOf(key, value) is not { } record) return;
        else if (rest is [_] && _hasFirstEvent) _replaceable = Snapshot.Decode(row, record);
        else if (rest is [_])
            await RunAsync(classes?.States, new("snapshot", type, grain), Snapshot.Decode(row, record).State);
        else if (_replaceable is not null && classes?.Shapes.Fits(ShapeRow.Decode(row, record).Shape) == true)
            await RunAsync(classes.States, new("snapshot", type, grain), _replaceable.State);
        else if (_replaceable is not null)
            trials.Findings.Count("snapshot", "of a changed class, to be made again from the events");
    }

    private static int NumberOf(string hex) =>
        int.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out int number) ? number
            : int.MaxValue;

    private ValueTask RunAsync(StateTrial? trial, Subject subject, ReadOnlyMemory<byte> stored) =>
        trials.AddAsync(trial, subject, "events", stored);

    private Classes? FindClasses(string grainType)
    {
        if (trials.FindGrainType(grainType) is not { } type || grains.Find(type) is not { } grain
            || MemberIds.Levels(grain)
            .FirstOrDefault(level => level is { Namespace: "Orleans.EventSourcing", GenericTypeArguments.Length: 2 })
                is not { GenericTypeArguments: [var state, var events] }) return null;
        OrleansRaftEventStoreOptions options = storeOptions.Get(provider);
        return new(trials.Of(events, options, hasRules: false), trials.Of(state, options, hasRules: false),
            new(grain, state, types));
    }

    private sealed record Classes(StateTrial Events, StateTrial States, SnapshotShapes Shapes);
}
