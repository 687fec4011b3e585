using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The changes of collections that one commit takes along. Used only within the grain's turns.</summary>
/// <param name="taken">Those of each collection are in their order.</param>
/// <param name="isAlone">Whether the commit has no staged reminders, keys or calls.</param>
internal sealed class TakenEntries(StagedChanges all, List<StagedChange> taken, bool isAlone)
{
    private readonly List<(GrainCollection Collection, PlannedHead Head)> _planned = [];

    public bool ReplacesHead => _planned.Exists(one => one.Head.IsWritten);

    /// <summary>Replaces an earlier plan.</summary>
    /// <inheritdoc cref="EntryPlanner.PlanAsync"/>
    public async ValueTask<WritePlan> PlanAsync(bool mayGuess)
    {
        _planned.Clear();
        // A full store takes the changes that only make room.
        var plan = new WritePlan { UsesReserve = isAlone && !taken.Exists(one => one.Entries!.HasRows) };
        foreach (StagedChange first in taken)
        {
            GrainCollection collection = first.Collection!;
            if (_planned.Exists(one => one.Collection == collection)) continue;
            List<StagedChange> own = taken.FindAll(one => one.Collection == collection);
            RequireFirst(collection, own);
            var changes = EntryChanges.Merge(own.ConvertAll(one => one.Entries!));
            _planned.Add((collection, await collection.PlanAsync(plan, changes, mayGuess)));
        }
        return plan;
    }

    /// <summary>Whether a head shows that a commit without an answer was applied. False if none can be read.</summary>
    public async Task<bool> AreStoredAsync()
    {
        if (_planned.Find(one => one.Head.Row is not null) is not ({ } collection, var planned)) return false;
        try
        {
            return await collection.Held.IsStoredAsync(planned.Head);
        }
        catch (UnavailableException)
        {
            // That exception would tell the grain that nothing was changed.
            return false;
        }
    }

    public void NoteCommitted()
    {
        foreach ((GrainCollection collection, PlannedHead head) in _planned) collection.NoteCommitted(head);
    }

    /// <summary>The grain has seen the later changes on top of the earlier ones, so they must not overtake.</summary>
    private void RequireFirst(GrainCollection collection, List<StagedChange> own)
    {
        if (all.ListOf(collection).Take(own.Count).SequenceEqual(own)) return;
        throw new InconsistentStateException($"Earlier changes of the collection '{collection.Name}' belong to another "
            + "write, which has failed or has not begun. Nothing was written.");
    }
}
