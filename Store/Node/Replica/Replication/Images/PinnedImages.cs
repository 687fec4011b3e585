using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Holds images: the point-in-time copies of the state that running backups read. Every replica keeps them, so a backup
/// can continue with a new leader. An image shares all unchanged rows with the live state. Used only within the
/// replica's turn.
/// </summary>
internal sealed class PinnedImages(Replica replica)
{
    /// <summary>The image of a mark gets no <see cref="NoteKind.Drop"/>. It lasts until its backup would have asked to keep it.
    /// </summary>
    private static readonly TimeSpan MarkLifetime = ImageSummary.Lifetime / 4;

    private readonly Dictionary<ulong, Image> _images = [];

    // The last two marks, unless they were asked to be kept. The earlier one may be that of a silo which is being replaced.
    private readonly List<ulong> _marks = [];

    public int Count => _images.Count;

    public bool Contains(ulong id) => _images.ContainsKey(id);

    public void Pin(ulong id)
    {
        if (!Contains(id))
            _images.Add(id, new Image(replica.State.Snapshot(), replica.Maintenance.Changed.Mark(id), new(replica)));
        Keep(id);
    }

    /// <param name="shipped">The image that the destination has. Neither it nor the changes before it are needed.</param>
    public void Mark(ulong id, ulong shipped)
    {
        if (Contains(id)) return;
        if (_marks.Contains(shipped)) Drop(shipped);
        if (_marks is [var oldest, _]) Drop(oldest);
        replica.Maintenance.Unshipped.ForgetBefore(shipped);
        _images.Add(id, new Image(replica.State.Snapshot(), replica.Maintenance.Unshipped.Mark(id), new(replica)));
        _images[id].Expiry.Set(MarkLifetime, () => Drop(id));
        _marks.Add(id);
    }

    public void Keep(ulong id)
    {
        _marks.Remove(id);
        _images.GetValueOrDefault(id)?.Expiry.Set(ImageSummary.Lifetime, () => Drop(id));
    }

    public void Drop(ulong id)
    {
        if (!_images.Remove(id, out Image? image)) return;
        _marks.Remove(id);
        image.Expiry.Cancel();
        image.Release();
    }

    public void DropAll()
    {
        foreach (ulong id in _images.Keys.ToArray()) Drop(id);
    }

    public byte[] Describe(ulong id) => Summarize(_images[id].State).Encode();

    public ChangeSummary DescribeChanges(MaintenanceRequest request)
    {
        long bytes = _images[request.Id].State.Rows.KeyValueBytes;
        return FindChanges(request)?.Summarize(bytes) ?? new ChangeSummary(bytes, null, 0, []);
    }

    public MarkSummary DescribeMark(MaintenanceRequest request)
    {
        GroupStateSnapshot state = _images[request.Id].State;
        return new(Summarize(state), DescribeChanges(request), state.LastApplied.Index, state.GroupTimeMilliseconds, state.IsSealed);
    }

    /// <summary>Whether a request for rows can be answered. A new leader may not know the changes.</summary>
    public bool CanRead(MaintenanceRequest request) => Contains(request.Id) && request.Step switch
    {
        MaintenanceStep.Read => true,
        MaintenanceStep.ReadChanges => FindChanges(request) is not null,
        _ => false,
    };

    public ReadOnlyMemory<byte> Read(MaintenanceRequest request) => PrepareRead(request)();

    /// <summary>Like <see cref="Read"/>, on a worker. The result is null if the rows could not be read.</summary>
    public Task<ReadOnlyMemory<byte>?> ReadAsync(MaintenanceRequest request, IRowsOnDisk disk)
    {
        (Image image, Func<ReadOnlyMemory<byte>> read) = (_images[request.Id], PrepareRead(request));
        image.Users++;
        return ReadAndReleaseAsync();

        async Task<ReadOnlyMemory<byte>?> ReadAndReleaseAsync()
        {
            ReadOnlyMemory<byte>? page = await replica.TryReadAsync<ReadOnlyMemory<byte>?>(disk, () => read());
            replica.Post(new ContinuationInput(_ => image.Release(), evenIfStopped: true));
            return page;
        }
    }

    /// <summary>Returns the reading of a page, which any thread may carry out.</summary>
    private Func<ReadOnlyMemory<byte>> PrepareRead(MaintenanceRequest request)
    {
        Image image = _images[request.Id];
        // Every read of an image lists the same committed transactions, so their writes need to be applied only once.
        GroupStateSnapshot rows =
            image.Settled ??= GroupState.Settle(image.State, request.Committed, replica.Faults) ?? image.State;
        ImageChanges? changes = request.Step == MaintenanceStep.ReadChanges ? FindChanges(request) : null;
        return () => changes?.ReadPage(rows, request.After) ?? ImagePage.Read(rows, request.After);
    }

    private ImageChanges? FindChanges(MaintenanceRequest request)
    {
        Image image = _images[request.Id];
        if (image.Changes?.Earlier != request.Earlier)
            image.Changes = (request.Earlier, ImageChanges.Since(request.Earlier, image.State, image.Periods));
        return image.Changes!.Value.Found;
    }

    /// <param name="Periods">What has changed before the image was pinned.</param>
    private sealed record Image(GroupStateSnapshot State, ChangePeriod[] Periods, TurnTimer Expiry)
    {
        /// <summary>The changes that were last asked for.</summary>
        public (ulong Earlier, ImageChanges? Found)? Changes { get; set; }

        public GroupStateSnapshot? Settled { get; set; }

        /// <summary>One for the list of images, and one for each read on a worker.</summary>
        public int Users { get; set; } = 1;

        public void Release()
        {
            if (--Users > 0) return;
            State.Dispose();
            Settled?.Dispose();
        }
    }

    private static ImageSummary Summarize(GroupStateSnapshot image) => new(image.Descriptor, (long)image.LastVersion,
        [.. image.Transactions.All.OfType<PreparedPart>().Select(part => part.Id)],
        [.. image.Transactions.All.OfType<CommitRecord>().Select(record => record.Id)]);
}
