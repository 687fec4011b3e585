using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Changes a state for an operator: on a silo that knows its class, or else directly.</summary>
internal sealed class HandEdits(IKeyValueStore store, IStateEditor? silos)
{
    /// <summary>Only a silo knows whether the states may move to their new keys.</summary>
    public static StateRows RowsOf(IKeyValueStore store, string service) =>
        new(store, service, () => Task.FromResult(false));

    /// <summary>The state that an edit replaces. Null also for an unreadable row, which is a reason to replace it.
    /// </summary>
    public static async Task<ReadOnlyMemory<byte>?> ReadAsync(
        StateRows rows, StateAddress address, CancellationToken token)
    {
        try
        {
            return (await rows.ReadAsync(address, token))?.Value;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <param name="value">Null clears the state.</param>
    /// <param name="allows">Gets the row's version, and whether the state is cleared.</param>
    /// <exception cref="AdministrationRefusedException">Nothing was written.</exception>
    public async Task<RecordWrite> ChangeAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, Func<long, bool, bool> allows, CancellationToken token)
    {
        StateRows rows = RowsOf(store, address.Kind.Service);
        await rows.Layout.RequireMovedAsync(token);
        // The row may be unreadable, which is a reason to replace it.
        VersionedValue? row = await store.ReadAsync(address.RowKey, default, token);
        var expected = new RecordVersion(row?.Version ?? 0, row is not null && RecordHead.HasChunks(row.Value.Span));
        if (!allows(expected.Number, row is null || RecordHead.IsCleared(row.Value.Span))) return new(false, expected);
        if (silos is not null && await silos.PutAsync(address, value, expected, token) is { } there) return there;
        if (value is { } json && json.Span.IndexOf("\"$binary\""u8) >= 0 && json.Span.IndexOf("\"$json\""u8) >= 0)
            throw Refuse("has a binary copy that must agree with its '$json'");
        if (value is { } edited && edited.Span.IndexOf("\"$exact\""u8) >= 0
            && ExactChecksums.FindAffected(await ReadAsync(rows, address, token) ?? default, edited) is { } path)
            throw Refuse($"has an entry in '$exact' for '{path}' that must follow the edit");
        try
        {
            RecordWrite write = await rows.ChangeAsync(address, expected, new StateChange(value, StateFacts.None)
            {
                // The empty row keeps the state from coming back from another provider while it moves in.
                KeepsRow = true,
                Also = new WritePlan().RequireAbsent(address.Kind.Move.Mirrors, Reason.Move),
            }, token);
            return write.Refusal is null ? write : throw Refuse("is migrating out");
        }
        catch (InvalidOperationException)
        {
            throw Refuse("has a unique index");
        }
    }

    private static AdministrationRefusedException Refuse(string reason) =>
        new($"The state {reason}, and no running silo knows its class.");
}
