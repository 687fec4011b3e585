using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Applies conditions and writes on any keys atomically.</summary>
internal static class TransactionRoute
{
    public static Route Of(Backend backend) => new("POST", "/v1/txn", Right.Write,
        "Applies all writes if all conditions hold, and otherwise answers 412.", async call =>
        {
            StoreTransaction transaction = await BuildAsync(await call.ReadJsonAsync<TransactionBody>(), backend.Store, call.Token);
            TransactionResult result = await transaction.CommitAsync(call.Token);
            if (result.Conflict is { Counter: { } found } bounds)
                throw Refusal.OutOfBounds(found, bounds.Version, bounds.Condition);
            if (result.Conflict is { } conflict) throw Refusal.Mismatch(conflict.Version, conflict.Condition);
            await call.AnswerAsync(new Committed(result.Versions, result.Counters is [] ? null : result.Counters));
        })
    {
        Body = typeof(TransactionBody),
        Answer = typeof(Committed),
    };

    public static async Task<StoreTransaction> BuildAsync(TransactionBody body, IKeyValueStore store, CancellationToken token)
    {
        (ConditionBody?[] conditions, WriteBody?[] writes) = (body.Conditions ?? [], body.Writes ?? []);
        if (conditions.Length + writes.Length is 0 or > Limits.Operations)
            throw Refusal.BadArgument($"A transaction has 1 to {Limits.Operations} conditions and writes.");
        StoreTransaction transaction = store.Transaction();
        foreach (ConditionBody? condition in conditions)
        {
            if (condition?.Stamp is { } stamp)
            {
                if (condition != new ConditionBody(Stamp: stamp)) throw Refusal.BadArgument("A condition with a stamp has nothing else.");
                await transaction.RequireUnchangedAsync(stamp, token);
                continue;
            }
            byte[] key = KeyOf(condition?.Key, condition?.KeyBase64);
            _ = (condition!.Version, Wire.Bytes("value", condition.Value, condition.ValueBase64)) switch
            {
                ({ } version, null) => transaction.RequireVersion(key, version),
                (null, { } value) => transaction.RequireValue(KeyQuery.RequireReadable(key), value),
                _ => throw Refusal.BadArgument("A condition has either a version or a value."),
            };
        }
        foreach (WriteBody? write in writes)
        {
            byte[] key = KeyQuery.RequireWritable(KeyOf(write?.Key, write?.KeyBase64));
            TimeSpan? life = write!.Ttl is { } seconds ? Wire.TimeToLive(seconds) : null;
            TimeSpan? initialLife = write.InitialTtl is not { } initial ? null
                : write.Increment is null ? throw Refusal.BadArgument("Only an increment can have an initialTtl.")
                : Wire.TimeToLive(initial);
            bool hasBounds = write.Min is not null || write.Max is not null;
            if (hasBounds && write.Increment is null)
                throw Refusal.BadArgument("Only an increment can have a min or a max.");
            _ = (write.Delete, write.Renew, write.Increment, Wire.Bytes("value", write.Value, write.ValueBase64), write.KeepTtl) switch
            {
                (true, false, null, null, false) when life is null => transaction.Delete(key),
                (false, true, null, null, false) => transaction.Renew(key, life),
                (false, false, { } amount, null, _) when life is null => hasBounds
                    ? transaction.IncrementWithin(key, amount, write.Min, write.Max, initialLife)
                    : transaction.Increment(key, amount, initialLife),
                (false, false, null, { } value, var keeps) => transaction.Put(key, value, life, keeps),
                _ => throw Refusal.BadArgument("A write has either a value, with an optional ttl or keepTtl, or delete: true, "
                    + "or an increment with an optional initialTtl, or renew: true with an optional ttl."),
            };
        }
        return transaction;
    }

    private static byte[] KeyOf(string? text, string? base64) =>
        Wire.Bytes("key", text, base64) ?? throw Refusal.BadArgument("Each condition and write needs a key.");

    /// <param name="Versions">One for each write.</param>
    /// <param name="Counters">One for each increment.</param>
    private sealed record Committed(IReadOnlyList<long> Versions, IReadOnlyList<long>? Counters = null);
}

internal sealed record TransactionBody(ConditionBody?[]? Conditions = null, WriteBody?[]? Writes = null);

/// <param name="Version">0 if the key must be missing.</param>
internal sealed record ConditionBody(
    string? Key = null, string? KeyBase64 = null, long? Version = null, string? Value = null,
        string? ValueBase64 = null, string? Stamp = null);

internal sealed record WriteBody(string? Key = null, string? KeyBase64 = null, string? Value = null,
    string? ValueBase64 = null, double? Ttl = null, bool Delete = false, long? Increment = null, bool Renew = false,
    bool KeepTtl = false, double? InitialTtl = null, long? Min = null, long? Max = null);
