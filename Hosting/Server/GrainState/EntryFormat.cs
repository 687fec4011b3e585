using Newtonsoft.Json;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Turns the entries of one declared collection into rows and back, by the rules of states. Thread-safe.
/// </summary>
internal sealed class EntryFormat<TKey, TValue>(string name, OrleansRaftStateOptions options, IEventTypes recorded)
    where TKey : notnull
{
    private const int MaxValueBytes = 512 << 10;

    /// <summary>The keys have the numbers of their enums, as Orleans' binary format does.</summary>
    private static readonly StoredRoot s_keyRoot = new(typeof(TKey), StoredFormat.Binary);

    private readonly byte[] _name = ProviderKeys.Encode(ProviderKeys.Part(name));

    public EntryKeyType Keys { get; } = new(typeof(TKey));

    /// <exception cref="ArgumentException">The value cannot be stored.</exception>
    public EntryChange ChangeOf(TKey key, TValue value) =>
        new(RowOf(Keys.DetailsOf(key), value, holder: null)) { HasOwnMembers = options.HoldsUnknown(value!) };

    /// <summary>To be awaited after the rows are read from the store, and before their keys are decoded.</summary>
    public Task RequireReadableKeysAsync(CancellationToken token) =>
        options.TypeCheck?.RequireReadableAsync(s_keyRoot, token) ?? Task.CompletedTask;

    public TKey ReadKey(ReadOnlyMemory<byte> key, byte[] row) =>
        (TKey)Keys.Decode(key.Span, EntryRow.Decode(_name, row).KeyDetails.Span);

    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    /// <exception cref="InvalidDataException">The value names a class that does not exist.</exception>
    public async ValueTask<TValue> ReadValueAsync(byte[] row, CancellationToken token, object? holder = null)
    {
        try
        {
            return (await options.DeserializeAsync<TValue>(EntryRow.Decode(_name, row).Value, token, holder))!;
        }
        catch (JsonException failure) when (failure.GetBaseException() is MissingClassException missing)
        {
            throw new InvalidDataException($"An entry of the collection '{name}' cannot be read. {missing.Message}");
        }
    }

    /// <summary>
    /// Treats a value like a new object that is assigned to a state: the stored members that this build lacks go to it,
    /// or are dropped, or refuse the write.
    /// </summary>
    public async ValueTask<byte[]> ReplaceAsync(byte[] storedRow, EntryChange change)
    {
        if (change.FollowsRemoval || change.HasOwnMembers) return change.Row!;
        object holder = new();
        await ReadValueAsync(storedRow, default, holder);
        if (!options.HoldsUnknown(holder)) return change.Row!;
        var next = EntryRow.Decode(_name, change.Row);
        return RowOf(next.KeyDetails, options.ReadBack<TValue>(next.Value)!, holder);
    }

    /// <summary>To be awaited after the values are serialized, and before they are stored.</summary>
    public async ValueTask RecordTypesAsync(bool hasRows)
    {
        if (hasRows) await recorded.RequireRecordedAsync(typeof(TKey), default);
        await options.SaveNamesAsync(hasRows ? options.RootOf(typeof(TValue)) : null, default);
    }

    private byte[] RowOf(ReadOnlyMemory<byte> keyDetails, TValue value, object? holder)
    {
        ReadOnlyMemory<byte> bytes = options.Serialize(value, holder).ToMemory();
        int limit = Math.Min(MaxValueBytes, options.MaxStateBytes);
        return bytes.Length <= limit
            ? new EntryRow(keyDetails, bytes).Encode()
            : throw new ArgumentException(
                $"An entry of '{name}' has {bytes.Length} bytes, and at most {limit} can be stored.", nameof(value));
    }
}
