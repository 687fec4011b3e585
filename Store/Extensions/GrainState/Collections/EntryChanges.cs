using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The unsaved change of one key.</summary>
/// <param name="Row">An encoded <see cref="EntryRow"/>; null removes the key.</param>
internal readonly record struct EntryChange(byte[]? Row)
{
    /// <summary>Whether the key was removed first, so that the value replaces no stored one.</summary>
    public bool FollowsRemoval { get; init; }

    /// <summary>Whether the value has brought along the stored members that its class lacks.</summary>
    public bool HasOwnMembers { get; init; }
}

/// <summary>Changes of one collection that wait for a commit. Their keys are encoded. Not thread-safe.</summary>
internal sealed class EntryChanges
{
    /// <summary>Limits that leave room in a commit for the keys' prefixes and for the grain's states.</summary>
    public const int MaxKeys = 5000, MaxBytes = 2 << 20;

    private static readonly EntryChanges s_none = new();

    private readonly Dictionary<ReadOnlyMemory<byte>, EntryChange> _byKey = new(BytesComparer.Instance);
    private long _bytes;

    /// <summary>Whether all stored entries go, before the other changes are made.</summary>
    public bool Clears { get; private set; }

    public IReadOnlyDictionary<ReadOnlyMemory<byte>, EntryChange> ByKey => _byKey;

    public bool HasRows => _byKey.Values.Any(change => change.Row is not null);

    /// <summary>The effect of several sets of changes, in their order. The caller must not change it.</summary>
    public static EntryChanges Merge(IReadOnlyList<EntryChanges> all)
    {
        if (all.Count <= 1) return all.Count == 0 ? s_none : all[0];
        var merged = new EntryChanges();
        foreach (EntryChanges later in all)
        {
            if (later.Clears) merged.Clear();
            foreach ((ReadOnlyMemory<byte> key, EntryChange change) in later._byKey) merged.Add(key, change);
        }
        return merged;
    }

    public bool HasRoomFor(ReadOnlyMemory<byte> key, EntryChange change)
    {
        bool isChanged = _byKey.TryGetValue(key, out EntryChange earlier);
        long bytes = _bytes + SizeOf(key, change) - (isChanged ? SizeOf(key, earlier) : 0);
        return bytes <= MaxBytes && (isChanged || _byKey.Count < MaxKeys);
    }

    /// <summary>Replaces an earlier change of the key.</summary>
    public void Add(ReadOnlyMemory<byte> key, EntryChange change)
    {
        if (_byKey.TryGetValue(key, out EntryChange earlier))
        {
            _bytes -= SizeOf(key, earlier);
            if (earlier.Row is null || earlier.FollowsRemoval) change = change with { FollowsRemoval = true };
        }
        _byKey[key] = change;
        _bytes += SizeOf(key, change);
    }

    public void Clear()
    {
        _byKey.Clear();
        (_bytes, Clears) = (0, true);
    }

    /// <summary>A commit can have each key twice: in a condition, and in the write.</summary>
    private static int SizeOf(ReadOnlyMemory<byte> key, EntryChange change) =>
        2 * key.Length + (change.Row?.Length ?? 0);
}
