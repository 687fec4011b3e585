using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>A standby's part in the lineage of the store that it follows. Calls must not overlap.</summary>
/// <param name="folder">Empty if the standby sees only that store's folder.</param>
internal sealed class FollowedStore(KvClient client, IBackupPlace place, string folder, Action<string> warn)
{
    /// <summary>A current standby keeps replacing a file in this folder.</summary>
    public const string Reports = "standby/";

    public static readonly TimeSpan ReportPeriod = TimeSpan.FromSeconds(15);

    private readonly LineageFiles _files = new(place, folder);
    private long? _lookedAt, _reportedAt;
    private string? _rival;
    private bool _hasWarned;

    /// <summary>Why the followed timeline may be the wrong one; null if it is the only one.</summary>
    /// <param name="isFinal">Whether a promotion depends on the answer.</param>
    public async Task<string?> FindRivalAsync(bool isFinal, CancellationToken token)
    {
        if (!isFinal && !client.Time.IsDue(_lookedAt, LineageWatch.AnswerPeriod)) return _rival;
        LineageRecord record = await (isFinal ? _files.ReadAsync(token) : _files.PollAsync(token));
        string? other = record is { IsContested: true } or { Successor: not null } ? "the destination" : null;
        if (StoreFamily.StoreOf(folder) is { } store && (isFinal || other is not null))
        {
            StoreFamily family = await StoreFamily.ReadAsync(place, [store], token);
            StoreFamily.Member[] rivals = Array.FindAll(family.Current, member => member.Store != store);
            other = rivals is [] ? null : StoreFamily.Describe(place, rivals);
            if (family.Find(store) is null && isFinal) throw new IOException($"'{place.Describe(folder)}' has no backups any more.");
        }
        _lookedAt = client.Time.GetTimestamp();
        // The archive itself says which standby was promoted.
        return _rival = other is null || record.Successor is { IsPromotion: true } ? null
            : $"{other} holds another timeline of the store, from a restore or a copy; to follow that, begin with empty data "
                + "directories. To keep this one, move the other out of the destination, or run `promote --this-history`";
    }

    /// <summary>Tells the first cluster that this standby is current.</summary>
    public async Task ReportAsync(CancellationToken token)
    {
        if (!client.Time.IsDue(_reportedAt, ReportPeriod) || await place.FindAsync(folder + OwnFolder.Anchor, token) is null) return;
        _reportedAt = client.Time.GetTimestamp();
        try
        {
            // In this order, a destination that refuses deletes does not fill up.
            foreach (PlacedFile earlier in await place.ListAsync(folder + Reports, isDeep: false, token))
                await place.DeleteAsync(earlier.Name, token);
            await LineageFiles.TryCreateAsync(place, $"{folder}{Reports}{client.NextRandom():x16}", [(byte)'\n'], token);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (!_hasWarned) warn($"the standby cannot report that it is current, so `demote` may warn: {failure.Message}");
            _hasWarned = true;
        }
    }

    /// <summary>Records the promotion with which the log ends, and returns the promoted store's origin.</summary>
    public async Task<StoreOrigin> RecordAsync(BackupHead claim, string seeds, CancellationToken token)
    {
        var successor = new Succession(claim.Log!.Successor!.Value, IsPromotion: true, new(claim.Log.Position, 0));
        LineageRecord replaced = await _files.ChangeAsync(record => record.With(successor), token);
        bool sharesSeeds = replaced.Origin?.Seeds == seeds || await HasAnchorAsync(OwnFolder.AnchorOf(seeds), token);
        if (replaced.Origin?.Seeds is null && !_files.Listed.Any(file => file.Name == folder + OwnFolder.Anchor))
        {
            warn("the first cluster has not recorded its seeds, as 0.4.0 never does. If it has the same seeds as this one, remove its "
                + "RestoreFrom: with empty disks, it would pass for this cluster while this one is down");
        }
        StoreOrigin origin = ((claim.Store ?? StoreFamily.StoreOf(folder)) is { } store
            ? StoreOrigin.After(store, replaced.Origin)
            : new([], 0)) with { Seeds = sharesSeeds ? StoreOrigin.Shared(seeds) : seeds };
        if (folder != "") await new LineageFiles(place, successor.Store).ChangeAsync(record => record with { Origin = origin }, token);
        return origin;
    }

    private async Task<bool> HasAnchorAsync(byte[] expected, CancellationToken token)
    {
        string name = folder + OwnFolder.Anchor;
        if (!_files.Listed.Any(file => file.Name == name && file.Length == expected.Length)) return false;
        byte[] stored = new byte[expected.Length];
        await place.ReadAsync(name, 0, stored, token);
        return stored.AsSpan().SequenceEqual(expected);
    }
}
