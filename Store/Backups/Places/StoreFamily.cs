namespace Orleans.Raft.Backups;

/// <summary>
/// The stores in a destination that share a timeline. Those that nothing has replaced are current. If several are, the
/// destination is contested.
/// </summary>
internal sealed class StoreFamily(IReadOnlyList<StoreFamily.Member> members)
{
    public IReadOnlyList<Member> Members => members;

    /// <summary>A restored successor no longer counts once a person has removed its whole timeline.</summary>
    public Member[] Current { get; } = [.. members.Where(member => !member.IsReplacedByStandby && !(member.HasEnded
        && members.Any(other => other.Line.Contains(member.Record.Successor!.Store))))];

    /// <summary>Reads some stores, and all that their records lead to.</summary>
    public static async Task<StoreFamily> ReadAsync(IBackupPlace place, IEnumerable<Guid> stores, CancellationToken token)
    {
        List<Member> members = [];
        HashSet<Guid> seen = [];
        for (Queue<Guid> open = new(stores); open.TryDequeue(out Guid store);)
        {
            if (!seen.Add(store)) continue;
            var files = new LineageFiles(place, store);
            if (await PlaceListing.ReadUnlessReplacedAsync(files, members.Select(member => member.Record), token) is not { } record) continue;
            if (record.Origin is null && !await HasBackupsAsync(place, files.Folder, token)) continue;
            members.Add(new Member(store, record,
                IsReplacedByStandby: record.Successor is { IsPromotion: true }
                    || await new SegmentLog(place, files.Folder, () => null).FindMarkerAsync(token),
                HasEnded: record.Successor is { IsPromotion: false, End: var end }
                    && !(await files.FindEndAsync(end, token)).IsAfter(end)));
            foreach (Guid other in members[^1].Line.Concat(record.Relatives)) open.Enqueue(other);
        }
        return new StoreFamily(members);
    }

    public static async Task<bool> HasBackupsAsync(IBackupPlace place, string folder, CancellationToken token) =>
        (await place.ListAsync($"{folder}log/full/", isDeep: false, token)).Any(IsBackup)
        || (await place.ListAsync(folder, isDeep: false, token)).Any(IsBackup);

    public static bool IsBackup(PlacedFile file) =>
        StoredBackup.Of(file) is not null || LogFile.Of(file) is { Kind: LogFileKind.Full };

    /// <summary>The store in whose folder a name lies; null if there is none.</summary>
    public static Guid? StoreOf(string name) =>
        name.Length > 32 && name[32] == '/' && Guid.TryParseExact(name.AsSpan(0, 32), "N", out Guid store) ? store : null;

    public static string Describe(IBackupPlace place, IEnumerable<Member> stores) =>
        string.Join(", ", stores.Select(member => $"'{place.Describe(StoredBackup.FolderOf(member.Store))}'"));

    public Member? Find(Guid? store) => members.FirstOrDefault(member => member.Store == store);

    /// <param name="IsReplacedByStandby">Whether its standby was promoted.</param>
    /// <param name="HasEnded">Whether a restore has replaced it, and it has written nothing since.</param>
    internal sealed record Member(Guid Store, LineageRecord Record, bool IsReplacedByStandby, bool HasEnded)
    {
        /// <summary>The store, and then its ancestors.</summary>
        public Guid[] Line => [Store, .. Record.Origin?.Ancestors ?? []];
    }
}
