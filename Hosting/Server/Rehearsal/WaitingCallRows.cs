using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The staged calls that wait, and their dead letters, for a rehearsal.</summary>
/// <param name="service">As a part of a key.</param>
internal sealed class WaitingCallRows(string service, CallCheck check, AtomicTypes types) : IRehearsedFamilies
{
    private const string Unit = "call";

    private readonly byte[] _states = ProviderKeys.Encode($"{StateKind.Root}{service}/"),
        _resent = ProviderKeys.Encode(new CallKeys(service).Repeated),
        _letters = ProviderKeys.Encode(new CallKeys(service).DeadLetters);

    private readonly List<string> _recorded = [];

    private HashSet<string> Removed => field ??= types.FindRemoved(_recorded);

    public void Learn(string key, ReadOnlyMemory<byte> value)
    {
        if (key.StartsWith(types.Prefix, StringComparison.Ordinal)) _recorded.Add(key[types.Prefix.Length..]);
    }

    public bool Takes(in BackupRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        if (row.Family == ColumnFamily.Default) return key.StartsWith(_letters);
        bool isOfService = key.StartsWith(_states) || key.StartsWith(_resent);
        return row.Family == CallKeys.Family && isOfService && HistoryKey.IsOfCall(key);
    }

    public ValueTask CheckAsync(BackupRow row, StateTrials trials)
    {
        StagedCall call;
        try
        {
            call = row.Family == CallKeys.Family
                ? StagedCall.Decode(row.Key, row.Value)
                : DeadCall.Decode(row.Key, row.Value).Call;
        }
        catch (InvalidDataException)
        {
            trials.Findings.Count(Unit, "with a damaged row, not checked");
            return default;
        }
        var target = new Subject(Unit, ProviderKeys.Part(call.Target.Type), ProviderKeys.Part(call.Target.Key));
        trials.Findings.Add(target, [.. check.FindProblems(call, Removed)
            .Select(found => new Finding(FindingKind.Unrunnable, found.Method, Values: found.Problem))]);
        return default;
    }
}
