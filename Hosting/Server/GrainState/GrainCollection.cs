using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// One collection of an activation, as its commits see it. Its unsaved changes are among the activation's
/// <see cref="StagedChanges"/>. Used only within the grain's turns.
/// </summary>
internal abstract class GrainCollection
{
    private readonly ActivationWrites _writes;
    private readonly SiloCollections _silo;
    private readonly HeldCollection _held;
    private readonly EntryPlanner _planner;
    private readonly EntryReader _reader;

    /// <summary>Whether a failed commit has found another head, or may have stored one.</summary>
    private bool _isInDoubt;

    /// <param name="proposal">Where this build would put the collection.</param>
    protected GrainCollection(IGrainContext grain, SiloCollections silo, string name, CollectionAddress proposal)
    {
        (_writes, _silo, Name, Place) = (ActivationWrites.Of(grain), silo, name, proposal.Place);
        _held = new HeldCollection(silo.States.Rows.Records, silo.Places, proposal);
        _planner = new EntryPlanner(_held, ReplaceAsync);
        _reader = new EntryReader(_held, () => EntryChanges.Merge(Unsaved.ConvertAll(one => one.Entries!)));
        _writes.Add(this);
    }

    public string Name { get; }

    /// <summary>Whether the next commit of an atomic call takes changes of this collection.</summary>
    public bool HasOpenChanges => Unsaved.Exists(one => one.Holders is null);

    /// <summary>
    /// Knows the head by which reads and commits go. While a failed write may be repeated, that is the head with which
    /// the write was first planned. Once the grain has dropped that write, the head is read again.
    /// </summary>
    public HeldCollection Held
    {
        get
        {
            SettleDoubt();
            return _held;
        }
    }

    protected EntryReader Reader
    {
        get
        {
            SettleDoubt();
            return _reader;
        }
    }

    private StateAddress Place { get; }

    /// <summary>The oldest come first.</summary>
    private List<StagedChange> Unsaved => _writes.ListStaged(this);

    public void Clear() => _writes.Staged.OpenEntries(this).Clear();

    public async Task<long> CountAsync(CancellationToken cancellationToken = default)
    {
        await Held.LoadAsync();
        // A commit that is under way may or may not show in the rows, so its end is awaited.
        for (List<StagedChange> own = Unsaved; Unsaved.Exists(own.Contains);)
        {
            if (Unsaved.Find(one => one.IsBeingWritten) is { Write: { } write })
            {
                await write;
                continue;
            }
            CollectionHead? head = _held.Head;
            long count = await Reader.CountAsync(cancellationToken);
            if (ReferenceEquals(head, _held.Head) && !Unsaved.Exists(one => one.IsBeingWritten)) return count;
        }
        await Held.LoadAsync();
        return _held.Head?.Count ?? 0;
    }

    public Task WriteChangesAsync() => _writes.WriteWithoutStatesAsync(_silo.States, Place);

    public async Task ReloadAsync()
    {
        if (_writes.Atomic is { IsOpen: true })
        {
            throw new InvalidOperationException("An atomic method cannot reload a collection. If the collection is out "
                + "of date, the call runs again by itself.");
        }
        while (Unsaved.Find(one => one.IsBeingWritten) is { Write: { } write }) await write;
        _writes.Staged.Discard(holder: _writes);
        _isInDoubt = true;
        await Held.LoadAsync();
    }

    /// <inheritdoc cref="EntryPlanner.PlanAsync"/>
    public async ValueTask<PlannedHead> PlanAsync(WritePlan plan, EntryChanges changes, bool mayGuess)
    {
        SettleDoubt();
        bool hasRows = changes.HasRows;
        if (hasRows) await _silo.RequireFormatsAsync();
        PlannedHead planned = await _planner.PlanAsync(plan, changes, mayGuess);
        await RecordTypesAsync(hasRows);
        return planned;
    }

    /// <summary>Whether the store has the head that the activation knows.</summary>
    public async Task<bool> IsCurrentAsync()
    {
        await Held.LoadAsync();
        return await _held.IsStoredAsync(_held.Head);
    }

    public void NoteCommitted(PlannedHead planned)
    {
        _isInDoubt = false;
        _planner.NoteCommitted(planned);
    }

    public void NoteInDoubt() => _isInDoubt = true;

    /// <exception cref="ArgumentException">Too many changes wait.</exception>
    protected void Stage(byte[] key, EntryChange change)
    {
        EntryChanges open = _writes.Staged.OpenEntries(this);
        if (!open.HasRoomFor(key, change))
        {
            throw new ArgumentException($"One commit can have {EntryChanges.MaxKeys} changes of the collection "
                + $"'{Name}', with {EntryChanges.MaxBytes} bytes. This change was not made.", nameof(key));
        }
        open.Add(key, change);
    }

    /// <inheritdoc cref="ReplaceEntry"/>
    protected abstract ValueTask<byte[]> ReplaceAsync(byte[] storedRow, EntryChange change);

    protected abstract ValueTask RecordTypesAsync(bool hasRows);

    private void SettleDoubt()
    {
        if (!_isInDoubt || Unsaved.Exists(one => one.FailedValues is not null)) return;
        _isInDoubt = false;
        _held.Forget();
    }
}
