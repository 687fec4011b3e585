using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Applies conditions and writes on any keys atomically.</summary>
internal static class TransactionRoute
{
    public static Route Of(Backend backend) => new("POST", "/v1/txn", Right.Write,
        "Applies all writes if all conditions hold, and otherwise answers 412.", async call =>
        {
            TransactionResult result =
                await Build(await call.ReadJsonAsync<TransactionBody>(), backend.Store).CommitAsync(call.Token);
            if (result.Conflict is { } conflict) throw Refusal.Mismatch(conflict.Version, conflict.Condition);
            await call.AnswerAsync(new Committed(result.Versions));
        })
    {
        Body = typeof(TransactionBody),
        Answer = typeof(Committed),
    };

    public static StoreTransaction Build(TransactionBody body, IKeyValueStore store)
    {
        (ConditionBody?[] conditions, WriteBody?[] writes) = (body.Conditions ?? [], body.Writes ?? []);
        if (conditions.Length + writes.Length is 0 or > Limits.Operations)
            throw Refusal.BadArgument($"A transaction has 1 to {Limits.Operations} conditions and writes.");
        StoreTransaction transaction = store.Transaction();
        foreach (ConditionBody? condition in conditions)
        {
            byte[] key = KeyOf(condition?.Key, condition?.KeyBase64);
            _ = (condition!.Version, Wire.Bytes("value", condition.Value, condition.ValueBase64)) switch
            {
                ({ } version, null) => transaction.RequireVersion(key, version),
                (null, { } value) => transaction.RequireValue(key, value),
                _ => throw Refusal.BadArgument("A condition has either a version or a value."),
            };
        }
        foreach (WriteBody? write in writes)
        {
            byte[] key = KeyQuery.RequireWritable(KeyOf(write?.Key, write?.KeyBase64));
            _ = (write!.Delete, Wire.Bytes("value", write.Value, write.ValueBase64), write.Ttl) switch
            {
                (true, null, null) => transaction.Delete(key),
                (false, { } value, var ttl) => transaction.Put(key, value, ttl is { } s ? Wire.TimeToLive(s) : null),
                _ => throw Refusal.BadArgument("A write has either a value, with an optional ttl, or delete: true."),
            };
        }
        return transaction;
    }

    private static byte[] KeyOf(string? text, string? base64) =>
        Wire.Bytes("key", text, base64) ?? throw Refusal.BadArgument("Each condition and write needs a key.");

    /// <param name="Versions">One for each write.</param>
    private sealed record Committed(IReadOnlyList<long> Versions);
}

internal sealed record TransactionBody(ConditionBody?[]? Conditions = null, WriteBody?[]? Writes = null);

/// <param name="Version">0 if the key must be missing.</param>
internal sealed record ConditionBody(
    string? Key = null, string? KeyBase64 = null, long? Version = null, string? Value = null,
        string? ValueBase64 = null);

internal sealed record WriteBody(string? Key = null, string? KeyBase64 = null, string? Value = null,
    string? ValueBase64 = null, double? Ttl = null, bool Delete = false);
