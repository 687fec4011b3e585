using System.Security.Cryptography;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Ties a dead letter that was sent again to the row that carries it. Invariant: the letter stays until a subscriber
/// has taken that row, the row has become another dead letter, or someone discards the letter.
/// </summary>
/// <remarks>
/// The format of the row has no place for the name of the letter. A marker has it, below the row's hash.
/// </remarks>
internal sealed class ResentLetters(IKeyValueStore store, QueueRowKeys keys)
{
    /// <param name="toAll">False for the letter's subscription alone.</param>
    /// <returns>False if the letter does not exist.</returns>
    public Task<bool> SendAsync(string id, bool toAll, CancellationToken token) => store.TransactAsync(async change =>
    {
        byte[] key = KeyOf(id);
        if (await change.ReadAsync(key, ColumnFamily.Default, token) is not { } stored) return false;
        byte[] row = DeadLetterRow.Decode(key, stored.Value).Row;
        // The reader either understands such a row now, or stores it as a dead letter again.
        if (TryDecode(row) is not { } letter) change.Delete(key);
        else change.Put(MarkerOf(row = Resent(letter, toAll), id), ReadOnlyMemory<byte>.Empty);
        // Any subscriber can settle the letter, also while its own still refuses the event.
        if (toAll) await NoteAbandonedAsync(change, TryDecode(row), id, token);
        string suffix = toAll ? "-all" : "";
        change.Put(ProviderKeys.Encode($"{keys.Outbox}resent/{stored.Version:x16}-{id}{suffix}"), row);
        return true;
    }, token);

    /// <summary>Deletes a letter with its markers, even in a full store; false if it does not exist.</summary>
    public Task<bool> DeleteAsync(string id, bool isSettled, CancellationToken token) => store.TransactAsync(async change =>
    {
        byte[] key = KeyOf(id);
        if (await change.ReadAsync(key, ColumnFamily.Default, token) is not { } stored) return false;
        change.UseReserve().Delete(key);
        if (TryDecode(DeadLetterRow.Decode(key, stored.Value).Row) is not { } letter) return true;
        if (!isSettled) await NoteAbandonedAsync(change, letter, id, token);
        change.Delete(MarkerOf(Resent(letter, toAll: true), id));
        if (letter.OnlyFor is not null) change.Delete(MarkerOf(Resent(letter, toAll: false), id));
        return true;
    }, token);

    /// <summary>Deletes the letter that a row has carried. Of several letters with the same event, one goes.</summary>
    public async Task SettleAsync(EventRow row, CancellationToken token)
    {
        byte[] prefix = MarkerOf(row.Encode(), id: "");
        await foreach (KeyValueEntry marker in store.ScanAsync(KeyRange.Prefix(prefix), default, token))
        {
            if (await DeleteAsync(ProviderKeys.Describe(marker.Key[prefix.Length..]), isSettled: true, token)) return;
            // A tool of 0.3.0 has deleted the letter alone.
            await store.DeleteAsync(marker.Key, ColumnFamily.Default, token);
        }
    }

    private static byte[] Resent(EventRow letter, bool toAll) =>
        (letter with { AsksAll = true, OnlyFor = toAll ? null : letter.OnlyFor }).Encode();

    /// <summary>Null if a letter's row is unreadable.</summary>
    public static EventRow? TryDecode(byte[] row)
    {
        try
        {
            var known = EventRow.Decode(key: default, row);
            return known is { Stream.Key.Length: > 0, Events.Length: > 0 } ? known : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>A resend of a feed's states must not announce its end without one of its events.</summary>
    private async Task NoteAbandonedAsync(StoreTransaction change, EventRow? letter, string id, CancellationToken token)
    {
        if (letter?.Stream.Key != StreamKeys.FeedKey) return;
        (byte[] key, byte[] value) = (keys.AbandonedOf(letter.Stream), ProviderKeys.Encode(id));
        if (await change.ReadAsync(key, ColumnFamily.Default, token) is not { } last
            || last.Value.Span.SequenceCompareTo(value) < 0)
            change.Put(key, value);
    }

    private byte[] KeyOf(string id) => ProviderKeys.Encode(keys.DeadLetters + id);

    private byte[] MarkerOf(byte[] row, string id) =>
        ProviderKeys.Encode($"{keys.Resent}{Convert.ToHexStringLower(SHA256.HashData(row).AsSpan(..16))}/{id}");
}
