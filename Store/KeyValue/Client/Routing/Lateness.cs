namespace Orleans.Raft.KeyValue;

/// <summary>
/// How late a lane has been. A late lane pauses: for some of its batches, the other lanes do not wait for it. The pause
/// doubles each time that the lane is late again, and is forgotten when the lane is in time. Thread-safe.
/// </summary>
/// <remarks>
/// A lane that has held up a bundle also travels alone during its pause. A lane that has only missed a round does not,
/// because its whole silo may be slow or far away, and bundles spare that silo most of its work.
/// </remarks>
internal sealed class Lateness
{
    private const int MaxPauseBatches = 32;

    private readonly Lock _lock = new();
    private volatile int _pauseBatches;
    private int _batchesLeft;
    private bool _hasHeldUpBundle;

    /// <summary>Whether the lane has been late, and has not been in time since.</summary>
    public bool IsLate => _pauseBatches > 0;

    /// <summary>Whether the lane's present batch must stay out of bundles.</summary>
    public bool TravelsAlone { get; private set; }

    /// <summary>Counts a batch that is about to leave, and returns whether it falls into a pause.</summary>
    public bool NoteDeparture()
    {
        if (!IsLate) return false;
        lock (_lock)
        {
            TravelsAlone = _batchesLeft > 0 && _hasHeldUpBundle;
            if (_batchesLeft == 0) return false;
            _batchesLeft--;
            return true;
        }
    }

    /// <summary>Records whether the other lanes of a round have given up waiting for the present batch.</summary>
    public void NoteRound(bool wasLate) => Note(wasLate, isBundle: false);

    /// <summary>Records whether the answers to the present batch were missing from its bundle's reply.</summary>
    public void NoteBundle(bool wasLate) => Note(wasLate, isBundle: true);

    private void Note(bool wasLate, bool isBundle)
    {
        if (!wasLate && !IsLate) return;
        lock (_lock)
        {
            _hasHeldUpBundle |= wasLate && isBundle;
            // The bundle and the round both report a batch, and the first to find it late has begun the pause.
            if (_batchesLeft > 0) return;
            if (wasLate)
            {
                _pauseBatches = Math.Clamp(2 * _pauseBatches, 1, MaxPauseBatches);
                _batchesLeft = _pauseBatches;
                return;
            }

            // If a whole silo is slow, its batches still arrive together. So a batch that is in time within its bundle
            // proves nothing, unless this lane was late by holding up a bundle.
            if (isBundle && !_hasHeldUpBundle) return;
            _pauseBatches = 0;
            _hasHeldUpBundle = false;
            TravelsAlone = false;
        }
    }
}
