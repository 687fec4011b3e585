using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Lists, resends and discards the dead letters of one service's staged calls. It needs no silo.</summary>
internal sealed class DeadCalls(IKeyValueStore store, CallKeys keys, ProviderRuntime runtime)
{
    private KeyRange All => KeyRange.Prefix(keys.DeadLetters);

    public IAsyncEnumerable<DeadCall> ListAsync(CancellationToken token) =>
        store.ScanAsync(All, default, token).Select(Read);

    public Task<long> CountAsync(Consistency consistency, CancellationToken token) =>
        store.CountAsync(All, new ReadOptions(Consistency: consistency), token);

    /// <summary>
    /// Turns a dead letter into a waiting call. The target's mark covers the old number, so the call gets a numbering
    /// of its own.
    /// </summary>
    /// <returns>False if there is no such letter.</returns>
    public Task<bool> ResendAsync(string id, CancellationToken token) => RemoveAsync(id, (plan, letter) =>
    {
        StagedCall call = DeadCall.Decode(KeyOf(id), letter).Call
            with { Incarnation = runtime.NewId(), Number = 1, After = 0, StagedAt = runtime.Now };
        byte[] key = CallKeys.Of(CallKeys.LineOf(keys.Repeated, call), call.Number);
        plan.Put(key, call.Encode(), Reason.Call, family: CallKeys.Family);
    }, token);

    /// <returns>False if there is no such letter.</returns>
    public Task<bool> DiscardAsync(string id, CancellationToken token) => RemoveAsync(id, also: null, token);

    private async Task<bool> RemoveAsync(
        string id, Action<WritePlan, ReadOnlyMemory<byte>>? also, CancellationToken token)
    {
        byte[] key = KeyOf(id);
        if (await store.ReadAsync(key, default, token) is not { } letter) return false;
        WritePlan plan = new WritePlan { UsesReserve = true }
            .RequireVersion(key, letter.Version, Reason.Call).Delete(key, Reason.Call);
        also?.Invoke(plan, letter.Value);
        return await plan.CommitAsync(store, token) is null;
    }

    private DeadCall Read(KeyValueEntry row)
    {
        try
        {
            return DeadCall.Decode(row.Key, row.Value);
        }
        catch (InvalidDataException damage)
        {
            string part = ProviderKeys.Describe(row.Key[keys.DeadLetters.Length..]);
            return DeadCall.OfDamaged(ProviderKeys.TextOf(part) ?? part, damage);
        }
    }

    private byte[] KeyOf(string id) => ProviderKeys.Encode(keys.DeadLetters + ProviderKeys.Part(id));
}
