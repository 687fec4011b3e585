using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The staged calls that wait for one grain.</summary>
internal sealed record CallBacklog(string Service, StagedCall Oldest, long Count);

/// <summary>Shows an operator the staged calls of all services in a store, and handles their dead letters.</summary>
internal sealed class CallInspector(IKeyValueStore store)
{
    private readonly IKeyValueStore _store = store.ForProviders();

    /// <summary>Lists the targets of waiting calls. The one with the oldest call comes first.</summary>
    /// <param name="maxCalls">How many calls to read at most.</param>
    public async Task<CallBacklog[]> ListBacklogsAsync(int maxCalls, CancellationToken token)
    {
        Dictionary<(string, GrainName), CallBacklog> backlogs = [];
        await foreach ((CallKeys keys, WaitingCall waiting) in ListWaitingAsync(token).Take(maxCalls))
        {
            StagedCall call = waiting.Call;
            CallBacklog known = backlogs.GetValueOrDefault((keys.Service, call.Target)) ?? new(NameOf(keys), call, 0);
            StagedCall oldest = call.StagedAt < known.Oldest.StagedAt ? call : known.Oldest;
            backlogs[(keys.Service, call.Target)] = known with { Oldest = oldest, Count = known.Count + 1 };
        }
        return [.. backlogs.Values.OrderBy(backlog => backlog.Oldest.StagedAt)];
    }

    public IAsyncEnumerable<(string Service, DeadCall Letter)> ListDeadAsync(CancellationToken token) =>
        ListServicesAsync(token)
            .SelectMany(keys => LettersOf(keys).ListAsync(token).Select(letter => (NameOf(keys), letter)));

    /// <inheritdoc cref="DeadCalls.ResendAsync"/>
    public Task<bool> ResendAsync(string service, string id, CancellationToken token) =>
        LettersOf(new(ProviderKeys.PartOrSelf(service))).ResendAsync(id, token);

    /// <inheritdoc cref="DeadCalls.DiscardAsync"/>
    public Task<bool> DiscardAsync(string service, string id, CancellationToken token) =>
        LettersOf(new(ProviderKeys.PartOrSelf(service))).DiscardAsync(id, token);

    /// <summary>Deletes the calls that wait for a target. A call that a silo is delivering may still take effect.
    /// </summary>
    /// <param name="target">One grain as <c>TYPE/KEY</c>, or all grains of a class as <c>TYPE</c>.</param>
    /// <param name="service">Null for all services.</param>
    /// <returns>The number of calls.</returns>
    public async Task<long> GiveUpAsync(string target, string? service, CancellationToken token)
    {
        long count = 0;
        IAsyncEnumerable<WaitingCall> calls = ListWaitingAsync(token)
            .Where(one => service is null || service == NameOf(one.Keys)).Select(one => one.Waiting)
            .Where(one => $"{one.Call.Target}" == target || $"{one.Call.Target with { Key = "" }}" == $"{target}/");
        await PartialChange.RunAsync(() => count, "waiting calls deleted",
            () => Together.ForEachAsync(calls, atOnce: 64, async call =>
            {
                await _store.DeleteAsync(call.Key, CallKeys.Family, token);
                Interlocked.Increment(ref count);
            }, token));
        return count;
    }

    private static string NameOf(CallKeys keys) => ProviderKeys.TextOf(keys.Service) ?? keys.Service;

    private DeadCalls LettersOf(CallKeys keys) => new(_store, keys, ProviderRuntime.System);

    private IAsyncEnumerable<(CallKeys Keys, WaitingCall Waiting)> ListWaitingAsync(CancellationToken token) =>
        ListServicesAsync(token).SelectMany(keys =>
            new CallSearch(_store, keys, Consistency.Linearizable).ListAsync(token).Select(waiting => (keys, waiting)));

    private async IAsyncEnumerable<CallKeys> ListServicesAsync([EnumeratorCancellation] CancellationToken token)
    {
        var rest = KeyRange.Prefix(CallKeys.Root);
        while (await _store.ScanAsync(rest, new(Limit: 1) { KeysOnly = true }, token).ToArrayAsync(token) is [var row])
        {
            var keys = new CallKeys(ProviderKeys.Describe(row.Key)[CallKeys.Root.Length..].Split('/')[0]);
            yield return keys;
            rest = rest with { Start = KeyRange.Prefix($"{CallKeys.Root}{keys.Service}/").End };
        }
    }
}
