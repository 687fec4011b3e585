using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>Checks that a store's folder is still there, and that no other cluster writes to it. Thread-safe.</summary>
internal sealed class OwnFolder(KvClient client, IBackupPlace place, Func<BackupKey?> readKey, string seeds, FaultPoints faults)
{
    /// <summary>A file that is there once the folder has a backup, so that one request can look for the folder.</summary>
    public const string Anchor = "lineage/anchor";

    private const string Unconfirmed = "lineage/unconfirmed";

    /// <summary>Is written after <see cref="Unconfirmed"/>. If only this file is there, someone has deleted the other.</summary>
    /// <remarks>If a silo fails between the two writes, the operator is asked to confirm once more.</remarks>
    private const string Marked = "lineage/marked";
    private const int MostWriters = 32;

    private readonly ulong _writer = client.NextRandom();

    public IBackupPlace Place => place;

    /// <summary>The anchor holds the cluster's seeds, which a standby compares with its own at its promotion.</summary>
    public static byte[] AnchorOf(string clusterSeeds) => Encoding.UTF8.GetBytes($"{clusterSeeds}\n");

    /// <summary>
    /// Looks for the folder. Once the folder holds a backup, verified or not, the call writes the anchor, and records
    /// the folder in the store. Call it before a store's first backup in a destination too, because it records the
    /// store's origin.
    /// </summary>
    /// <returns>Whether the folder has vanished, so that the destination may be an empty mount point.</returns>
    public async Task<bool> IsMissingAsync(Guid store, CancellationToken token)
    {
        string folder = StoredBackup.FolderOf(store), address = place.Describe(folder);
        bool isThere = await HasAsync(Anchor);
        bool isMissing = !isThere && await HasAsync(Unconfirmed);
        bool isAnchored = isThere;
        if (!isThere && !isMissing)
        {
            LineageStatus? known = (await BackupRecords.Lineage.ReadAsync(client, token)).Record;
            if (known?.Origin is { } origin && !origin.Ancestors.Contains(store))
                await new LineageFiles(place, store).ChangeAsync(record => record with { Origin = record.Origin ?? origin }, token);
            bool hasBackups = await StoreFamily.HasBackupsAsync(place, folder, token);
            // A bucket's rule may expire the anchor. But a volume's backups prove nothing: those under way land in the mount point.
            bool needsConfirmation = place.CanBeUnmounted && known?.Folder == address && known.IsAnchored;
            isThere = hasBackups && (!needsConfirmation || (await HasAsync(Marked) && !await HasAsync(Unconfirmed)));
            if (!isThere && known?.Folder == address && !faults.Has(FaultPoint.EmptyMountTrusted))
            {
                // The second look excludes a folder that has returned meanwhile.
                if (await HasAsync(Anchor)) return await IsMissingAsync(store, token);
                isMissing = true;
            }
            try
            {
                string[] names = isThere ? [Anchor] : isMissing ? [Unconfirmed, Marked] : [];
                foreach (string name in names) await LineageFiles.TryCreateAsync(place, folder + name, AnchorOf(seeds), token);
                isAnchored = isThere;
            }
            catch (Exception failure) when (hasBackups && failure is IOException or UnauthorizedAccessException)
            {
                // In a full destination, the caller must still make room and notice a promotion. The next call tries again.
            }
        }
        await LineageStatus.ChangeAsync(client, status => status with
        {
            // An overlapping call may have found the first backup after this one looked for it.
            Folder = isThere || isMissing || status.Folder == address ? address : null,
            IsAnchored = isAnchored || isMissing || (status.IsAnchored && status.Folder == address),
            Missing = !isMissing ? null : $"the earlier backups in '{address}', or its '{Anchor}', have vanished, so it may be an empty mount "
                + $"point; mount it again, or confirm the new folder by deleting '{place.Describe(folder + Unconfirmed)}'",
        }, token);
        return isMissing;

        async Task<bool> HasAsync(string name) => await place.FindAsync(folder + name, token) is not null;
    }

    /// <summary>Call it before and after a scheduled backup.</summary>
    /// <exception cref="IOException">The store has branched.</exception>
    public async Task CheckAsync(Guid store, CancellationToken token)
    {
        await IsMissingAsync(store, token);
        if (await TryBranchAsync(store, readsLog: true, token))
            throw new IOException("A copy of this store writes to its folder, so this cluster continues in a new one.");
    }

    /// <summary>
    /// Records in the store that this silo will write a file. Call it after the file's cut: a copy of the disks that
    /// knows the signature then has the file's rows too.
    /// </summary>
    public async Task<BackupHead> SignAsync(BackupHead head, CancellationToken token) => head with
    {
        Signature = (await BackupRecords.Writers.ChangeAsync(client, known => new WritersRecord(
        [
            .. known?.Latest.Where(other => other.Writer != _writer).TakeLast(MostWriters - 1) ?? [],
            new FileSignature(_writer, known is { Latest: [.., var last] } ? last.Number + 1 : 1, head.Id),
        ]), token)).Latest[^1],
    };

    /// <summary>Whether another cluster has written the last segment.</summary>
    /// <param name="tip">Null if it cannot be read.</param>
    public Task<bool> IsForeignAsync(BackupHead? tip, long position, CancellationToken token) =>
        IsForeignAsync(tip, own => position <= (LogFile.PositionIn(own) ?? long.MaxValue), token);

    /// <summary>Branches if another cluster has written the last scheduled backup, or else the last segment.</summary>
    /// <param name="readsLog">False if a shipper checks the log.</param>
    public async Task<bool> TryBranchAsync(Guid store, bool readsLog, CancellationToken token)
    {
        var log = new SegmentLog(place, StoredBackup.FolderOf(store), readKey);
        if (readsLog) await log.ListRecentAsync(token);
        IReadOnlyList<StoredBackup> all = new BackupCatalog(await place.ListAsync(log.Folder, isDeep: false, token)).All;
        bool isForeign = (all is [.., var last] && await IsForeignAsync(await TryReadAsync(last.File, token),
                own => own == last.Id || LogFile.PositionIn(own) is not null, token))
            || (log.Index.EndingAt(log.Index.Tip) is [var tip, ..]
                && await IsForeignAsync(await TryReadAsync(tip.File, token), tip.To, token));
        if (isForeign) await BranchAsync(store, token);
        return isForeign;
    }

    /// <summary>Gives the store a new identity, and so a new folder, because a copy of it writes to the old one.</summary>
    public async Task BranchAsync(Guid store, CancellationToken token)
    {
        StoreOrigin? earlier = (await BackupRecords.Lineage.ReadAsync(client, token)).Record?.Origin;
        var status = new LineageStatus { Origin = StoreOrigin.After(store, earlier) with { Replaces = 0, Seeds = earlier?.Seeds } };
        while (await BackupRecords.Schedule.ReadAsync(client, token) is ({ } record, var stored) && record.Store == store)
        {
            StoreTransaction write = BackupRecords.Schedule.Put(new StoreTransaction(client), new(BackupRecords.NewId(client)));
            await BackupRecords.Lineage.Put(BackupRecords.Schedule.Require(write, stored), status).CommitAsync(token);
        }
    }

    /// <param name="explains">For a file that cannot be read: whether it may be this store's, given one that is.</param>
    private async Task<bool> IsForeignAsync(BackupHead? head, Func<Guid, bool> explains, CancellationToken token)
    {
        // The files of 0.4.0 and earlier have no signature.
        if (head is { Signature: null } || faults.Has(FaultPoint.ForeignFileAccepted)) return false;
        FileSignature[] own = (await BackupRecords.Writers.ReadAsync(client, token)).Record?.Latest ?? [];
        if (head is { Signature: { } signed })
        {
            bool isForgotten = own.Length >= MostWriters && signed.Number < own[0].Number;
            return !isForgotten && !own.Any(latest => latest.Writer == signed.Writer && latest.Number >= signed.Number);
        }
        return own is not [] && !own.Any(latest => explains(latest.File))
            && (await BackupRecords.Schedule.ReadAsync(client, token)).Record?.Good is { } good && !explains(good.Id);
    }

    /// <summary>Null if the file has another key, or is damaged.</summary>
    public async Task<BackupHead?> TryReadAsync(PlacedFile file, CancellationToken token)
    {
        BackupKey? key = readKey();
        try
        {
            return (await BackupFile.OpenAsync(file.In(place), key, token)).Head;
        }
        catch (BackupException)
        {
            return null;
        }
    }
}
