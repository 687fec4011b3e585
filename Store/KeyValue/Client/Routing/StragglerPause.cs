namespace Orleans.Raft.KeyValue;

/// <summary>
/// Leaves out a participant that has missed a <see cref="StragglerWait"/>, so that it does not slow down the others
/// again at once. The pause doubles each time that it is late again. Not thread-safe.
/// </summary>
/// <param name="firstDepartures">The length of the first pause.</param>
/// <param name="mostDepartures">The length of the longest pause.</param>
internal sealed class StragglerPause(int firstDepartures, int mostDepartures)
{
    private int _departures;
    private int _departuresLeft;

    /// <summary>Begins a pause.</summary>
    public void NoteLate() =>
        _departuresLeft = _departures = Math.Clamp(2 * _departures, firstDepartures, mostDepartures);

    /// <summary>Counts one departure; true if the participant is left out of it.</summary>
    public bool SkipDeparture()
    {
        if (_departuresLeft == 0) return false;
        _departuresLeft--;
        return true;
    }
}
