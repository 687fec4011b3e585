using System.Runtime.CompilerServices;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A point-in-time view of all rows in a cluster. The replicas retain the rows until they have been read or this object
/// is disposed.
/// </summary>
internal sealed class ClusterImage : IAsyncDisposable
{
    /// <summary>How long to keep trying to take an image, as a multiple of the client's timeout.</summary>
    private const int Timeouts = 4;

    /// <summary>The first pages of so many groups are read at once, because most groups have few changes.</summary>
    private const int GroupsAhead = 8;
    private static readonly TimeSpan AttemptPause = TimeSpan.FromMilliseconds(150);
    private static readonly TimeSpan KeepPeriod = ImageSummary.Lifetime / 6;

    /// <summary>
    /// The image is no longer kept alive if no page is read for this long. Otherwise a backup that writes to a blocked
    /// pipe would hold the nodes' memory for ever.
    /// </summary>
    private static readonly TimeSpan LongestStall = TimeSpan.FromMinutes(10);

    private readonly KvClient _client;
    private readonly ulong _id;
    private readonly ImageSummary[] _images;
    private readonly ITimer _keeper;
    private volatile int _readGroups;
    private int _periodsWithoutPage;

    internal ClusterImage(KvClient client, ImageCut cut, ImageSummary[] images)
    {
        (_client, _id, _images, Moment) = (client, cut.Id, images, cut.Moment);
        _keeper = client.Time.CreateTimer(
            _ => Task.Factory.StartNew(KeepAsync, CancellationToken.None,
                TaskCreationOptions.DenyChildAttach, client.Scheduler),
            null, KeepPeriod, KeepPeriod);
    }

    /// <summary>Names the image in <see cref="FindChangesAsync"/> of a later one.</summary>
    public ulong Id => _id;

    /// <summary>Whether groups keep their images after they were read, so that they can be read again.</summary>
    internal bool IsReadAgain { get; set; }

    /// <summary>Whether the groups drop their images by themselves, as they do those of marks.</summary>
    internal bool NeedsNoDrop { get; set; }

    /// <summary>When the image was taken, by the client's clock.</summary>
    public DateTimeOffset Moment { get; }

    /// <summary>
    /// An upper bound on all row versions assigned before the image, including those of deleted rows.
    /// </summary>
    public long HighestVersion => _images.Max(image => image.LastVersion);

    /// <summary>Takes an image. Writes pause for two round trips to the nodes.</summary>
    /// <exception cref="UnavailableException">No attempt succeeded in time.</exception>
    public static async Task<ClusterImage> TakeAsync(KvClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        TimeSpan deadline = client.Now + (Timeouts * client.Options.BoundedTimeout);
        for (int failures = 1; ; failures++)
        {
            await client.ReloadRoutesAsync(cancellationToken);
            var cut = new ImageCut(client, client.KnownGroups(), cancellationToken);
            try
            {
                return new ClusterImage(client, cut, await cut.RunAsync());
            }
            catch (UnavailableException failure)
            {
                if (client.Now >= deadline)
                    throw new UnavailableException(
                        $"Could not read all groups at one point in time ({failure.Message}). "
                        + "See `status`, and try again, from a machine near the nodes.");
            }
            await Task.Delay(AttemptPause, client.Time, cancellationToken);
            // The jitter keeps two backups from spoiling each other's attempts for ever.
            await client.BackOffAsync(failures);
        }
    }

    /// <summary>Reads all rows, by key and then by family. Call it only once.</summary>
    /// <exception cref="UnavailableException">A group does not answer, or has lost its image.</exception>
    public IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken = default) =>
        ReadGroupsAsync(_ => (Earlier: 0, Changes: null), cancellationToken);

    /// <summary>Asks the groups what has changed since an earlier image.</summary>
    /// <exception cref="UnavailableException">A group does not answer, or has lost its image.</exception>
    public async Task<ClusterChanges> FindChangesAsync(ulong earlier, CancellationToken cancellationToken = default)
    {
        var request = new MaintenanceRequest(MaintenanceStep.DescribeChanges, _id) { Earlier = earlier };
        List<ChangeSummary> groups =
            await MaintenanceCalls.ForEachAsync(_images.Select(image => image.Descriptor.Group),
            async group => ChangeSummary.Decode((await ReadPageAsync(group, request, cancellationToken)).Span));
        return new ClusterChanges(this, earlier, _images.Select(image => image.Descriptor), groups);
    }

    /// <summary>Reads what each group knows to have changed, or else all its rows.</summary>
    /// <param name="changesOf">For the group with a given number: an earlier image, and the changes since.</param>
    internal async IAsyncEnumerable<BackupRow> ReadGroupsAsync(
        Func<int, (ulong Earlier, ChangeSummary? Changes)> changesOf, [EnumeratorCancellation] CancellationToken token)
    {
        // A transaction's commit record is kept until all its parts are finished. So if no group's image has a commit
        // record for a prepared part, that transaction had not committed.
        HashSet<TransactionId> committed = [.. _images.SelectMany(image => image.Committed)];
        Queue<GroupReading> begun = [];
        List<BackupRow> rows = [];
        List<Task> drops = [];
        for (int number = 0; number < _images.Length; number++)
        {
            for (int ahead = number + begun.Count; ahead < _images.Length && begun.Count < GroupsAhead; ahead++)
                begun.Enqueue(BeginReading(_images[ahead], changesOf(ahead), committed, token));
            (GroupId group, MaintenanceRequest read, Task<ReadOnlyMemory<byte>>? next, long left) = begun.Dequeue();
            while (next is not null && await next is { IsEmpty: false } page)
            {
                rows.Clear();
                while (!page.IsEmpty) rows.Add(BackupRow.Take(ref page));
                next = (left -= rows.Count) == 0 ? null
                    : ReadPageAsync(group, read with { After = new(rows[^1].Key, rows[^1].Family) }, token);
                foreach (BackupRow row in rows) yield return row;
            }
            if (IsReadAgain) continue;
            _readGroups++;
            drops.Add(_client.TellAsync([group], new MaintenanceRequest(MaintenanceStep.Drop, _id)));
        }
        await Tasks.AwaitAllAsync(drops);
    }

    public async ValueTask DisposeAsync()
    {
        await _keeper.DisposeAsync();
        if (!NeedsNoDrop) await TellUnreadAsync(MaintenanceStep.Drop);
    }

    private GroupReading BeginReading(
        ImageSummary image, (ulong Earlier, ChangeSummary? Changes) since, HashSet<TransactionId> committed, CancellationToken token)
    {
        GroupId group = image.Descriptor.Group;
        var read = new MaintenanceRequest(since.Changes?.PassedMilliseconds is null ? MaintenanceStep.Read : MaintenanceStep.ReadChanges, _id)
        {
            Committed = [.. image.Prepared.Where(committed.Contains)],
            Earlier = since.Earlier,
        };
        long rows = since.Changes is { PassedMilliseconds: not null, Ranges: [], Keys: < ChangeSummary.Many and var keys }
            ? keys
            : long.MaxValue;
        return new GroupReading(group, read, rows == 0 ? null : ReadPageAsync(group, read, token), rows);
    }

    private Task KeepAsync() => Interlocked.Increment(ref _periodsWithoutPage) * KeepPeriod < LongestStall
        ? TellUnreadAsync(MaintenanceStep.Keep)
        : Task.CompletedTask;

    private Task TellUnreadAsync(MaintenanceStep step) => _client.TellAsync(
        _images.Skip(_readGroups).Select(image => image.Descriptor.Group), new MaintenanceRequest(step, _id));

    private async Task<ReadOnlyMemory<byte>> ReadPageAsync(
        GroupId group, MaintenanceRequest read, CancellationToken token)
    {
        Volatile.Write(ref _periodsWithoutPage, 0);
        try
        {
            return (await _client.AskAsync(group, read, token)).Answers;
        }
        catch (UnavailableException failure)
        {
            throw new UnavailableException($"Not all rows could be read ({failure.Message}). Run the command again.");
        }
    }

    /// <param name="Rows">How many there are; the largest number if only an empty page shows the end.</param>
    private readonly record struct GroupReading(GroupId Group, MaintenanceRequest Read, Task<ReadOnlyMemory<byte>>? FirstPage, long Rows);
}
