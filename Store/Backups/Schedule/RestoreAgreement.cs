using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// One silo's part in deciding whether a new store is filled from a backup, or serves as it is. If both happened,
/// callers would take the missing rows for absent, and their writes would compete with the backup. Of any two silos, the
/// one that joined later knows of the other, and does not continue without its answer.
/// </summary>
/// <param name="askOthers">Asks all other silos that may serve the store, also those that store no data.</param>
internal sealed class RestoreAgreement(
    bool hasSource, Func<Task<SiloStance[]>> askOthers, FaultPoints faults = default)
{
    private volatile RestoreStance _stance = hasSource ? RestoreStance.HasSource : RestoreStance.Undecided;
    private long _endVersion;

    public RestoreStance Stance => _stance;

    /// <summary>Once this silo vouches: the version that every group had reached when the store began to serve; 0 without a restore.</summary>
    public long EndVersion => Volatile.Read(ref _endVersion);

    /// <summary>For a silo with a source: true if it may fill the store, and false if the store has been written to.</summary>
    /// <exception cref="BackupException">Another silo serves the empty store.</exception>
    /// <exception cref="UnavailableException">Another silo may do so. Try again.</exception>
    public async Task<bool> MayFillAsync(string setting, Func<Task<bool>> hasBeenWritten)
    {
        // Ask first, so that the check sees the writes of a silo that has just left.
        SiloStance[] others = await AskAsync();
        if (await hasBeenWritten()) return false;
        if ((Find(others, RestoreStance.Serves) ?? Find(others, RestoreStance.Vouches)) is { } serving)
            throw new BackupException("Refused",
                $"{serving} has no {setting}, and already serves the empty store; stop all silos, and start them with that setting");
        if (Find(others, RestoreStance.NotSaid) is { } other)
            throw new UnavailableException($"{other} may serve the empty store, and is too old to say so or is set up by "
                + $"AddOrleansRaft alone; stop it, or start it with this version and {setting}");
        if ((Find(others, RestoreStance.Undecided) ?? Find(others, RestoreStance.NoAnswer)) is { } unknown)
            throw new UnavailableException($"{unknown} has not said yet whether it serves the empty store");
        return true;
    }

    /// <summary>For a silo without a source: why it must wait. After null, the store's record decides, if it has one.</summary>
    public async Task<string?> WhyWaitAsync(Func<Task<bool>> hasRecord, Func<Task<bool>> hasBeenWritten)
    {
        if (_stance == RestoreStance.Vouches) return null;
        // Ask first, so that this silo learns of a source even if the store does not answer.
        SiloStance[] others = await AskAsync();
        string? source = Find(others, RestoreStance.HasSource);
        if (source is not null) TryTake(RestoreStance.Waits);
        string? why = source is not null ? $"{source} has RestoreFrom or Follow, and has not decided yet whether it fills the store"
            : Find(others, RestoreStance.NoAnswer) is { } absent ? $"the store is empty, and {absent}, which may restore it, does not answer"
            : TryTake(RestoreStance.Serves) ? null
            : "a silo with RestoreFrom or Follow has stopped before it filled the store; start it again, or restart this silo to begin empty";
        // A silo with a source looks for writes itself, and records the result.
        return why is null || await hasRecord() || (source is null && await hasBeenWritten()) ? null : why;
    }

    /// <summary>
    /// For a silo without a source that gets no answer from a majority. It may serve only with proof, or on the word of a silo
    /// that is certain: silence looks the same in an ordinary outage and in an interrupted restore.
    /// </summary>
    public async Task<bool> TryServeAsync(ServedProof proof)
    {
        if (_stance == RestoreStance.Vouches) return true;
        if ((proof.IsInRows ? 0 : await TakeWordAsync() ?? await proof.FindInRecordAsync()) is not { } endVersion) return false;
        Vouch(endVersion);
        return true;
    }

    /// <summary>Whether no silo serves the store, and nobody has written to it.</summary>
    /// <exception cref="UnavailableException">A silo that may serve it does not answer. Try again.</exception>
    public async Task<bool> IsNewAsync(Func<Task<bool>> hasBeenWritten)
    {
        if (_stance == RestoreStance.Vouches) return false;
        // Ask first, so that a silo that joins needs no answer from the store.
        SiloStance[] others = await AskAsync();
        if ((Find(others, RestoreStance.Vouches) ?? Find(others, RestoreStance.NotSaid)) is not null
            || await hasBeenWritten()) return false;
        return Find(others, RestoreStance.NoAnswer) is { } absent
            ? throw new UnavailableException($"{absent} has not said yet whether it serves the empty store")
            : true;
    }

    /// <summary>Whether another silo with a source does not know yet that the store is whole.</summary>
    public async Task<bool> IsAnyFillingAsync() => Find(await AskAsync(), RestoreStance.HasSource) is not null;

    /// <summary>The store needs no restore any more. Other silos need not wait for this one, and may rely on it.</summary>
    public void Vouch(long endVersion)
    {
        if (endVersion > 0) Volatile.Write(ref _endVersion, endVersion);
        _stance = RestoreStance.Vouches;
    }

    /// <summary>
    /// Relies on a silo that vouches. A silo that has promised to wait must not: the store may still be empty, and can be restored once
    /// the vouching silo has left.
    /// </summary>
    /// <returns>The end version; null without such a word.</returns>
    private async Task<long?> TakeWordAsync() =>
        Array.Find(await AskAsync(), other => other.Stance == RestoreStance.Vouches) is { } word && TryTake(RestoreStance.Serves) ? word.EndVersion : null;

    /// <summary>The first stance that a silo without a source takes holds until it vouches.</summary>
    private bool TryTake(RestoreStance stance)
    {
        Interlocked.CompareExchange(ref _stance, stance, RestoreStance.Undecided);
        return _stance == stance;
    }

    private static string? Find(SiloStance[] silos, RestoreStance stance) =>
        Array.Find(silos, other => other.Stance == stance)?.Silo;

    private async Task<SiloStance[]> AskAsync() => Array.FindAll(await askOthers(),
        other => other.Stance != RestoreStance.NoAnswer || !faults.Has(FaultPoint.RestoreIgnoresMissingAnswers));
}
