using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Remembers which keys have changed since the last few backups, so that the next one reads only those. It begins with
/// the first image that the replica pins. When they take too much memory, it forgets the keys that the rows' versions
/// show, and then the oldest periods. Used only within the replica's turn.
/// </summary>
/// <param name="needsOldest">Whether the next backup builds on the oldest period, however many there are.</param>
internal sealed class ChangedKeys(Replica replica, bool needsOldest)
{
    /// <summary>Every attempt of a backup begins a period, also one that fails.</summary>
    private const int MostPeriods = 16;

    /// <summary>A backup sorts the keys within one turn.</summary>
    private const int MostKeys = 100_000;

    // Invariant: the periods follow each other without a gap, and the last one reaches up to the last applied entry.
    private readonly List<ChangePeriod> _periods = [];
    private long _notedBytes;

    // The sums of all periods but the last.
    private (long Bytes, int Count) _ended;

    public bool IsOn => _periods.Count > 0;

    /// <summary>Any thread may read this.</summary>
    public long MemoryBytes => Volatile.Read(ref _notedBytes);

    /// <summary>Ends the present period and begins another.</summary>
    /// <param name="image">The image that is pinned now; null for a split.</param>
    /// <returns>The periods up to now.</returns>
    public ChangePeriod[] Mark(ulong? image)
    {
        ChangePeriod[] ended = [.. _periods];
        if (IsOn || image is not null) Restart(ended, image);
        return ended;
    }

    /// <summary>Forgets the changes before an image, if it knows that image.</summary>
    public void ForgetBefore(ulong image)
    {
        _periods.RemoveRange(0, Math.Max(0, _periods.FindIndex(period => period.Image == image)));
        Recount();
    }

    /// <summary>Begins with the periods of the group that this one was split from.</summary>
    public void Inherit(ChangePeriod[] periods)
    {
        if (periods.Length > 0) Restart(periods, image: null);
    }

    /// <summary>Forgets everything, because the replica has stopped or its state was replaced.</summary>
    public void Clear()
    {
        _periods.Clear();
        Recount();
    }

    public void NoteApplied(RowChanges entry, in EntryEffects effects)
    {
        if (!IsOn) return;
        if (entry.AreRestored)
        {
            Clear();
            return;
        }
        ChangePeriod present = _periods[^1];
        int before = present.Count;
        for (int i = 0; i < entry.All.Count; i++)
        {
            RowChange change = entry.All[i];
            if (change.Value is not null || !replica.Faults.Has(FaultPoint.DeletionHiddenFromBackups))
                present.Add(in change);
        }
        foreach (KeyRange range in entry.Cleared)
            if (!replica.Faults.Has(FaultPoint.RangeDeleteHiddenFromBackups)) present.Add(range);
        if (effects.MergeStep == OperationKind.TakeOver && replica.State.TakenOver is { } taken
            && !replica.Faults.Has(FaultPoint.MergeHiddenFromBackups))
            present.Add(new KeyRange(taken.Start, taken.End));
        if (present.Count != before) Trim();
    }

    private void Restart(ChangePeriod[] ended, ulong? image)
    {
        _periods.Clear();
        _periods.AddRange(needsOldest && ended is [var oldest, var second, .. var rest] && ended.Length >= MostPeriods
            ? [oldest.Join(second), .. rest]
            : ended);
        _periods.Add(new ChangePeriod(image, replica.State.GroupTimeMilliseconds, (ulong)replica.State.LastVersion));
        Recount();
        Trim();
    }

    private void Trim()
    {
        Account();
        while (IsOn)
        {
            // A period that began with a split is of use only behind one that began with an image.
            bool isUseless = _periods[0].Image is null || _periods.Count > MostPeriods;
            if (!isUseless && _ended.Count + _periods[^1].Count <= MostKeys && !replica.Host.KeepsTooManyKeys(_notedBytes)) return;
            if (!isUseless && _periods.FindIndex(period => period.ListsAll) is >= 0 and var full)
                _periods[full] = _periods[full].Shrink();
            else _periods.RemoveAt(0);
            Recount();
        }
    }

    private void Recount()
    {
        _ended = (_periods.SkipLast(1).Sum(period => period.MemoryBytes), _periods.SkipLast(1).Sum(period => period.Count));
        Account();
    }

    private void Account()
    {
        long bytes = IsOn ? _ended.Bytes + _periods[^1].MemoryBytes : 0;
        if (bytes != _notedBytes) replica.Host.NoteChangedKeyBytes(bytes - _notedBytes);
        _notedBytes = bytes;
    }
}
