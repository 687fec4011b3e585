namespace Orleans.Raft.Extensions;

/// <summary>
/// The stored receipts that one activation has seen while its callers repeat calls. Not thread-safe.
/// </summary>
/// <remarks>
/// When a grain's queue is longer than its callers wait, each call comes several times. If each of those needed the
/// store, the queue would grow until the calls time out. Most activations see no repeat, and remember nothing.
/// </remarks>
internal sealed class RecentReceipts
{
    /// <summary>So many calls after the last repeat, the activation forgets everything.</summary>
    private const int MaxCalls = 1024;

    private const int MaxOutcomeBytes = 1024;

    private Dictionary<string, CallReceipt>? _newer, _older;
    private int _callsLeft;

    public CallReceipt? Find(CallIdentity call)
    {
        if (call.IsRepeat) _callsLeft = MaxCalls;
        else if (_callsLeft > 0 && --_callsLeft == 0) (_newer, _older) = (null, null);
        // A new named call goes to the store, which knows whether the receipt has expired.
        return call.IsRepeat ? _newer?.GetValueOrDefault(call.Id) ?? _older?.GetValueOrDefault(call.Id) : null;
    }

    public void Add(CallIdentity call, CallReceipt stored)
    {
        if (_callsLeft == 0 || stored.Outcome.Length > MaxOutcomeBytes) return;
        if (_newer is not { Count: < MaxCalls }) (_newer, _older) = ([], _newer);
        _newer[call.Id] = stored;
    }
}
