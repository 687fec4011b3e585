using Orleans.Raft.Extensions;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Makes one activation the only writer of a transactional state.</summary>
/// <remarks>
/// Orleans cancels a transaction if the state that its manager loaded has no commit record, and writes nothing when it
/// does so. A commit record must therefore never arrive after a load, neither from an earlier activation on a paused
/// silo nor from a write of this activation that got no answer. So every load gives the record a new version.
/// </remarks>
/// <param name="activation">Is deactivated once another activation has taken the state.</param>
internal sealed class StateOwner(IStateRow row, OwnDeath death, StateRecord state, IGrainContext? activation)
{
    // An earlier activation that still runs can write between the read and the fence.
    private const int MaxAttempts = 20;

    // Invariant: this owner's writes have the stamps from _firstStamp up to, but not including, _firstStamp + _writes.
    private readonly long _firstStamp = death.Runtime.NextRandom() / 2;
    private long _writes;
    private bool _hasLoaded;

    /// <summary>Reads the record, and makes every write that began earlier fail.</summary>
    /// <exception cref="InconsistentStateException">Another activation owns the state.</exception>
    public async Task<StoredRecord> LoadAsync(CancellationToken token)
    {
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            StoredRecord? read = await row.ReadAsync(token);
            // A replaced activation must not take the state back. Its successor would go on cancelling the
            // transactions that it does not know, while this one commits them.
            // At the first load, the last writer can be a successor only if this silo has been declared dead.
            // A missing row has had no owner, because a transactional state is emptied and never deleted.
            if (_hasLoaded ? !IsOwn(read) : read is not null && await death.IsDeclaredAsync(token)) break;
            if (await row.FenceAsync(read, NextStamp(), token) is not { } fenced) continue;
            if (!_hasLoaded && activation is not null) OwningManager.Guard(activation, state.Name, this);
            _hasLoaded = true;
            return fenced;
        }
        throw new InconsistentStateException(GiveUp(token));
    }

    /// <summary>Whether no other activation has loaded the state since this one. If one has, this one stops.</summary>
    public async Task<bool> ConfirmAsync(CancellationToken token)
    {
        if (IsOwn(await row.ReadAsync(token))) return true;
        GiveUp(token);
        return false;
    }

    /// <summary>Writes the record if it still has the expected version.</summary>
    /// <param name="addsState">False for the write of a transaction that only reads, or that ends one which is
    /// prepared. A full store takes those.</param>
    public Task<RecordWrite> WriteAsync(
        ReadOnlyMemory<byte> value, RecordVersion expected, bool addsState, CancellationToken token) =>
        row.WriteAsync(value, expected, NextStamp(), useReserve: !addsState, token);

    private string GiveUp(CancellationToken token)
    {
        string reason = $"Another activation writes the transactional state '{state.Name}' of {state.Grain}. "
            + "This activation stops; call the grain again.";
        activation?.Deactivate(new DeactivationReason(DeactivationReasonCode.DuplicateActivation, reason), token);
        return reason;
    }

    private long NextStamp() => _firstStamp + _writes++;

    private bool IsOwn(StoredRecord? record) => record is not null
        && unchecked((ulong)(RecordHead.StampOf(record.Head.Value.Span) - _firstStamp) < (ulong)_writes);
}
