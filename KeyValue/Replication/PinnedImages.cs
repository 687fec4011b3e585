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
        image.State.Dispose();
        image.Settled?.Dispose();
    }

    public void DropAll()
    {
        foreach (ulong id in _images.Keys.ToArray()) Drop(id);
    }

    public byte[] Describe(ulong id) => ImageSummary.Of(_images[id].State).Encode();

    public ReadOnlyMemory<byte> Read(MaintenanceRequest request)
    {
        Image image = _images[request.Id];
        // Every read of an image lists the same committed transactions, so their writes need to be applied only once.
        image.Settled ??= GroupState.Settle(image.State, request.Committed, replica.Faults) ?? image.State;
        return ImagePage.Read(image.Settled, request.After.Key.Span, request.After.Family);
    }

    private sealed record Image(GroupStateSnapshot State, TurnTimer Expiry)
    {
        public GroupStateSnapshot? Settled { get; set; }
    }
}
