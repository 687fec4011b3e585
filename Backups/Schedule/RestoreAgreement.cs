using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// One silo's part in deciding whether a new store is filled from a backup, or serves as it is. Both must never happen:
/// callers would take the missing rows for absent, and their writes would compete with the backup. Of any two silos, the
/// one that joined later knows of the other, and does not continue without its answer.
/// </summary>
/// <param name="askOthers">Asks all other silos that may serve the store, also those that store no data.</param>
internal sealed class RestoreAgreement(
    bool hasSource, Func<Task<(string Silo, RestoreStance Stance)[]>> askOthers, FaultPoints faults = default)
{
    private volatile RestoreStance _stance = hasSource ? RestoreStance.HasSource : RestoreStance.Undecided;

    public RestoreStance Stance => _stance;

    /// <summary>For a silo with a source: true if it may fill the store, and false if the store has been written to.</summary>
    /// <exception cref="BackupException">Another silo serves the empty store.</exception>
    /// <exception cref="UnavailableException">Another silo may do so. Try again.</exception>
    public async Task<bool> MayFillAsync(string setting, Func<Task<bool>> hasBeenWritten)
    {
        // Ask first, so that the check sees the writes of a silo that has just left.
        (string Silo, RestoreStance Stance)[] others = await AskAsync();
        if (await hasBeenWritten()) return false;
        if (Find(others, RestoreStance.Serves) is { } serving)
            throw new BackupException("Refused",
                $"{serving} has no {setting}, and already serves the empty store; stop all silos, and start them with that setting");
        if (Find(others, RestoreStance.Older) is { } older)
            throw new UnavailableException($"{older} runs an older version, and may serve the empty store; stop or upgrade it");
        if ((Find(others, RestoreStance.Undecided) ?? Find(others, RestoreStance.NoAnswer)) is { } unknown)
            throw new UnavailableException($"{unknown} has not said yet whether it serves the empty store");
        return true;
    }

    /// <summary>For a silo without a source, in a store without a record: why it must not serve yet; null if it may.</summary>
    /// <remarks>After null, read the record again. Its own write makes the store count as written.</remarks>
    public async Task<string?> WhyWaitAsync(Func<Task<bool>> hasBeenWritten)
    {
        if (_stance == RestoreStance.Serves) return null;
        (string Silo, RestoreStance Stance)[] others = await AskAsync();
        if (Find(others, RestoreStance.HasSource) is { } source)
        {
            _stance = RestoreStance.Waits;
            return $"{source} has RestoreFrom or Follow, and has not decided yet whether it fills the store";
        }
        string? why = _stance == RestoreStance.Waits
            ? "a silo with RestoreFrom or Follow has stopped before it filled the store; start it again, or restart this silo to begin empty"
            : Find(others, RestoreStance.NoAnswer) is { } absent ? $"the store is empty, and {absent}, which may restore it, does not answer"
            : null;
        if (why is not null && !await hasBeenWritten()) return why;
        NoteServing();
        return null;
    }

    /// <summary>Call this before a silo without a source serves.</summary>
    public void NoteServing() => _stance = RestoreStance.Serves;

    private static string? Find((string Silo, RestoreStance Stance)[] silos, RestoreStance stance) =>
        Array.Find(silos, other => other.Stance == stance).Silo;

    private async Task<(string Silo, RestoreStance Stance)[]> AskAsync() => Array.FindAll(await askOthers(),
        other => other.Stance != RestoreStance.NoAnswer || !faults.Has(FaultPoint.RestoreIgnoresMissingAnswers));
}
