using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>Runs the trials of one rehearsal in batches, on all cores, and counts their results in the order of the
/// rows.</summary>
internal sealed class StateTrials(ProviderRuntime runtime, GrainClasses grains, StateJson json,
    IEnumerable<IStateRules> rules, SharedRows shared, Findings findings) : IDisposable
{
    private const int BatchObjects = 1024, BatchBytes = 4 << 20;

    private readonly MemberFacts _members = new(json.Codecs, shared);
    private readonly UniqueClaims _claims = new();
    private readonly Dictionary<Type, IStateRules> _rules = rules.ToDictionary(one => one.Class);
    private readonly string _events = $"{ProviderKeys.Root}events/{shared.Service}/";
    private (List<TriedObject> Objects, long Bytes) _next = ([], 0);
    private (List<TriedObject> Objects, Task Work) _running = ([], Task.CompletedTask);

    public StateJson Json => json;

    public SharedRows Shared => shared;

    public Findings Findings => findings;

    /// <param name="hasRules">False for events, snapshots and transactional states, which have no indexes.</param>
    public StateTrial Of(Type type, IStateFormat options, bool hasRules = true) =>
        (StateTrial)Activator.CreateInstance(typeof(StateTrial<>).MakeGenericType(type),
            json, _members, options, hasRules ? _rules.GetValueOrDefault(type) : null)!;

    /// <param name="part">A part of a key.</param>
    /// <returns>Null if this build has no such grain class.</returns>
    public GrainType? FindGrainType(string part)
    {
        IEnumerable<GrainType> candidates = ProviderKeys.BytesOf(part) is { } bytes
            ? [new(bytes)]
            : grains.Types.Where(type => ProviderKeys.Part(type.AsSpan()) == part);
        return candidates.Where(type => grains.Find(type) is not null).Cast<GrainType?>().FirstOrDefault();
    }

    /// <param name="trial">Null if no grain of this build would read the object.</param>
    /// <param name="name">What the finding is called then.</param>
    public ValueTask AddAsync(StateTrial? trial, Subject subject, string name, params ReadOnlyMemory<byte>[] versions)
    {
        if (trial is null)
        {
            findings.Add(
                subject, [new(FindingKind.Orphaned, $"{Subject.TextOf(subject.Type)}/{Subject.TextOf(name)}")]);
            return default;
        }
        _next.Objects.Add(new(trial, subject, Array.ConvertAll(versions, one => one.ToArray())));
        _next.Bytes += versions.Sum(one => (long)one.Length);
        return _next.Objects.Count < BatchObjects && _next.Bytes < BatchBytes ? default : new(AdvanceAsync());
    }

    /// <summary>Reports a row that no provider takes, if it holds the application's objects, or is unknown.</summary>
    public ValueTask Skip(string key)
    {
        if (!ReservedKeyTable.IsListed(key)) findings.CountUnknownKey();
        if (!key.StartsWith(_events, StringComparison.Ordinal)) return default;
        if (key[_events.Length..].Split('/') is [var provider, _, var type, var grain, ..])
        {
            findings.Note(new("row", type, grain),
                new(FindingKind.Orphaned, $"events/{Subject.TextOf(provider)}", "it has no such event store"));
        }
        else findings.CountUnknownKey();
        return default;
    }

    public async Task FinishAsync()
    {
        await AdvanceAsync();
        await AdvanceAsync();
        foreach ((string index, Subject subject) in _claims.FindShared())
            findings.Note(subject, new(FindingKind.Duplicate, index));
    }

    public void Dispose() => _claims.Dispose();

    /// <summary>Ends the running batch, and starts the next.</summary>
    private async Task AdvanceAsync()
    {
        await _running.Work;
        List<TriedObject> done = _running.Objects;
        _running = (_next.Objects, runtime.ForEachAsync(
            _next.Objects, Environment.ProcessorCount, one => one.Trial.RunAsync(one).AsTask(), default));
        _next = ([], 0);
        foreach (TriedObject tried in done)
        {
            findings.Add(tried.Subject, tried.Found);
            foreach ((string index, byte[][] values) in tried.Claims) _claims.Add(index, values, tried.Subject);
            foreach (string remark in tried.Remarks) findings.Count(tried.Subject.Unit, remark);
        }
    }
}
