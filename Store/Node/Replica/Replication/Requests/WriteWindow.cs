namespace Orleans.Raft.Node;

/// <summary>
/// How many bytes of writes a leader holds until they are applied. It shrinks while they take long, because callers give
/// an attempt half a second, and then send its bytes again. Used only within the replica's turn.
/// </summary>
/// <param name="inFlightBytes">
/// What can be in flight to a follower. The writes may fill half of it, so that a follower that lags catches up.
/// </param>
internal sealed class WriteWindow(int inFlightBytes)
{
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(100), Slow = TimeSpan.FromMilliseconds(200);

    public long Bytes { get; private set; } = inFlightBytes / 2;

    public void NoteAnswered(int bytes, TimeSpan took) =>
        Bytes = Math.Clamp(Bytes + (took < Quick ? bytes / 4 : took > Slow ? -bytes : 0), inFlightBytes / 16, inFlightBytes / 2);
}
