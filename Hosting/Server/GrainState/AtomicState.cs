using System.IO.Hashing;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>
/// One state of a grain with atomic methods. Its bytes show whether it must be stored, and put it back.
/// </summary>
internal abstract class AtomicState
{
    /// <summary>The object that Orleans passes to the grain storage for the state.</summary>
    public abstract object Holder { get; }

    public abstract StateAddress Address { get; }

    /// <summary>Whether the running method has written or cleared the state.</summary>
    public bool IsWritten { get; protected set; }

    /// <summary>Gives this state the staged events that belong to no state yet.</summary>
    /// <returns>Whether the state has staged events.</returns>
    public abstract bool ClaimEvents();

    /// <summary>Remembers what the store has, after a read, a write or a clear.</summary>
    /// <param name="bytes">Null if the store has the state as it is now.</param>
    public abstract void NoteStored(ReadOnlyMemory<byte>? bytes);

    /// <summary>Remembers the state as it is, with any unsaved changes of earlier calls.</summary>
    public abstract void Begin();

    /// <summary>Lets the grain see the effect of a write or a clear that the commit will store.</summary>
    public abstract void Defer(bool clears);

    /// <summary>Whether the state has changed while its grain sees that it has no record.</summary>
    public abstract bool IsCreatedByCommit();

    /// <summary>Serializes the state after the method has returned.</summary>
    /// <returns>Whether it must be stored, which it also must for the unsaved changes of earlier calls.</returns>
    public abstract bool Finish();

    public abstract Task CommitAsync(JointCommit commit);

    /// <returns>Whether the state had changed, and is now another object.</returns>
    public abstract Task<bool> UndoAsync();

    /// <summary>Whether the store has the state as the activation has last read or written it.</summary>
    public abstract Task<bool> IsCurrentAsync();

    /// <summary>Makes a commit that does not write the state require that version, as a condition.</summary>
    public abstract ValueTask RequireVersionAsync(WritePlan plan);

    /// <summary>Frees what was remembered for the call.</summary>
    public abstract void End();
}

internal sealed class AtomicState<T>(RaftGrainStorage storage, StateRecord record, IGrainState<T> holder) : AtomicState
{
    private ReadOnlyMemory<byte> _before;
    private bool _existed;
    private UInt128 _storedHash;

    /// <summary>The new state that a clear has left; null unless the method's last deferred call was a clear.</summary>
    private ReadOnlyMemory<byte>? _cleared;

    private StateChange? _change;

    public override object Holder => holder;

    public override StateAddress Address => States.AddressOf(record);

    private StateStore States => storage.States;

    private RecordVersion Version => RecordVersion.Parse(holder.ETag);

    public override bool ClaimEvents() => storage.TakeEvents(record, holder) is not null;

    public override void NoteStored(ReadOnlyMemory<byte>? bytes) =>
        _storedHash = XxHash128.HashToUInt128((bytes ?? Serialize()).Span);

    public override void Begin() => (_before, _existed) = (Serialize(), holder.RecordExists);

    public override void End() => (_before, _cleared, _change, IsWritten) = (default, default, null, false);

    public override void Defer(bool clears)
    {
        if (clears) holder.State = storage.CreateFor(holder);
        (IsWritten, holder.RecordExists) = (true, !clears);
        _cleared = clears ? Serialize() : default(ReadOnlyMemory<byte>?);
    }

    public override bool IsCreatedByCommit()
    {
        if (holder.RecordExists) return false;
        ReadOnlySpan<byte> now = Serialize().Span;
        return _cleared is { } empty ? !now.SequenceEqual(empty.Span) : XxHash128.HashToUInt128(now) != _storedHash;
    }

    public override bool Finish()
    {
        StoredDuplicates? duplicates = States.Options.FindDuplicates();
        ReadOnlyMemory<byte> after = duplicates?.SetOf(holder) is null
            ? record.Serialize(holder.State, States.Options, holder)
            : Serialize();
        if (_cleared is { } empty && after.Span.SequenceEqual(empty.Span)) _change = States.Clear<T>();
        else if (IsWritten || XxHash128.HashToUInt128(after.Span) != _storedHash)
            _change = States.ChangeOf(after, holder.State);
        if (_change?.Value is not null) duplicates?.RequireNone(holder.State, holder);
        return _change is not null;
    }

    public override Task CommitAsync(JointCommit commit)
    {
        // The state of a staged event is written even if it has not changed.
        StateChange change = _change ?? States.Write(record, holder.State, holder);
        return storage.ChangeJointlyAsync(record, holder, clears: change.Value is null, commit, change, default);
    }

    public override async Task<bool> UndoAsync()
    {
        (holder.RecordExists, T? value) = (_existed, holder.State);
        bool hasChanged = HasChanged();
        if (hasChanged)
        {
            // The remembered bytes lack the duplicates that the store still has.
            StoredDuplicates? duplicates = States.Options.FindDuplicates();
            Type? set = duplicates?.SetOf(holder);
            value = await record.DeserializeAsync<T>(_before, States.Options, default, holder);
            duplicates?.Remember(value, holder, set);
        }
        storage.Replace(record, holder, value);
        return hasChanged;
    }

    public override async Task<bool> IsCurrentAsync()
    {
        // The empty row of a state that does not exist can come and go.
        if (!holder.RecordExists) return await States.ReadAsync(record, default) is not { Value: not null };
        return (await States.ReadVersionAsync(record, default)).Number == Version.Number;
    }

    public override async ValueTask RequireVersionAsync(WritePlan plan)
    {
        // A job deletes the empty row of a cleared state after a while, also while its grain is active.
        bool isRowGone = Version.IsFleeting && (await States.ReadVersionAsync(record, default)).Number == 0;
        plan.RequireVersion(Address.RowKey, isRowGone ? 0 : Version.Number, Reason.UnchangedState);
    }

    private bool HasChanged()
    {
        try
        {
            return !Serialize().Span.SequenceEqual(_before.Span);
        }
#pragma warning disable CA1031 // The state could be serialized before the call, so this failure is an answer.
        catch (Exception)
#pragma warning restore CA1031
        {
            return true;
        }
    }

    private ReadOnlyMemory<byte> Serialize() => States.Options.SerializeUnstored(holder.State, holder).ToMemory();
}
