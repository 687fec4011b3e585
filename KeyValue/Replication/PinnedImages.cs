namespace Orleans.Raft.KeyValue;

/// <summary>
/// Holds images: the point-in-time copies of the state that running backups read. Every replica keeps them, so a backup
/// can continue with a new leader. An image shares all unchanged rows with the live state. Used only within the
/// replica's turn.
/// </summary>
internal sealed class PinnedImages(Replica replica)
{
    /// <summary>An image is dropped when its backup has not asked to keep it for this long.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<ulong, Image> _images = [];

    public int Count => _images.Count;

    public bool Contains(ulong id) => _images.ContainsKey(id);

    public void Pin(ulong id)
    {
        if (!Contains(id)) _images.Add(id, new Image(replica.State.Snapshot(), new TurnTimer(replica)));
        Keep(id);
    }

    public void Keep(ulong id) => _images.GetValueOrDefault(id)?.Expiry.Set(Lifetime, () => Drop(id));

    public void Drop(ulong id)
    {
        if (!_images.Remove(id, out Image? image)) return;
        image.Expiry.Cancel();
        image.Release();
    }

    public void DropAll()
    {
        foreach (ulong id in _images.Keys.ToArray()) Drop(id);
    }

    public byte[] Describe(ulong id) => ImageSummary.Of(_images[id].State).Encode();

    public ReadOnlyMemory<byte> Read(MaintenanceRequest request) =>
        ImagePage.Read(Settle(request).Settled!, request.After.Key.Span, request.After.Family);

    /// <summary>Like <see cref="Read"/>, on a worker. The result is null if the rows could not be read.</summary>
    public Task<ReadOnlyMemory<byte>?> ReadAsync(MaintenanceRequest request, IRowsOnDisk disk)
    {
        Image image = Settle(request);
        image.Users++;
        return ReadAndReleaseAsync();

        async Task<ReadOnlyMemory<byte>?> ReadAndReleaseAsync()
        {
            ReadOnlyMemory<byte>? page = await replica.TryReadAsync<ReadOnlyMemory<byte>?>(
                disk, () => ImagePage.Read(image.Settled!, request.After.Key.Span, request.After.Family));
            replica.Post(new ContinuationInput(_ => image.Release(), evenIfStopped: true));
            return page;
        }
    }

    private Image Settle(MaintenanceRequest request)
    {
        Image image = _images[request.Id];
        // Every read of an image lists the same committed transactions, so their writes need to be applied only once.
        image.Settled ??= GroupState.Settle(image.State, request.Committed, replica.Faults) ?? image.State;
        return image;
    }

    private sealed record Image(GroupStateSnapshot State, TurnTimer Expiry)
    {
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
}
