using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Everything that one replica holds: its state after applying the remaining log entries, and the groups that those
/// entries split off. A follower learns late that an entry is committed, so acknowledged writes are often among those
/// entries.
/// </summary>
internal sealed record ReplicaRemains(GroupCopy Copy, GroupState State, Term Term) : IDisposable
{
    /// <summary>Reads a replica without changing it; null if it has released its rows. The caller disposes the results.</summary>
    public static async Task<List<ReplicaRemains>?> ReadAsync(Replica replica)
    {
        if (replica.KeepsRows) return await ReadKeptAsync(replica);
        if (await replica.AskAsync<Capture>(static asked => Capture.Of(asked)) is not { } capture) return null;
        using (capture.State) return Replay(replica, capture, damagedKey: null);
    }

    private static async Task<List<ReplicaRemains>?> ReadKeptAsync(Replica replica)
    {
        var input = new KeptStateInput();
        replica.Post(input);
        using GroupStateSnapshot? kept = await input.Result;
        return kept is null ? null
            : Replay(replica, new Capture(kept, Entries: [], replica.Summary.Term, replica.Snapshots.Taking.IsSplitOff), replica.DamagedKey);
    }

    /// <summary>A patch of a damaged row ends the log. The earlier commands of its entry stay applied, and each is complete.</summary>
    private static List<ReplicaRemains> Replay(Replica replica, Capture capture, byte[]? damagedKey)
    {
        var state = GroupState.From(capture.State, default);
        List<ReplicaRemains> all = [];
        try
        {
            foreach (LogEntry entry in capture.Entries)
            {
                // Without the rows of its backup, the replica counts as one whose log ends here.
                if (RowFill.Of(entry) is { } fill && state.FindRefusal(fill) is null) break;
                using GroupStateSnapshot? splitOff = state.Apply(entry, answers: null);
                if (splitOff is null) continue;
                ReplicaId id = splitOff.Descriptor.Replicas.FirstOrDefault(r => r.Node == replica.Host.Name).Id;
                Add(GroupState.From(splitOff, default), id, needsParent: true, damaged: null);
            }
        }
        catch (DivergedRowException row)
        {
            damagedKey = row.Key;
        }
        catch
        {
            state.Dispose();
            DisposeAll(all);
            throw;
        }
        Add(state, replica.Id, capture.IsSplitOff, damagedKey);
        return all;

        void Add(GroupState of, ReplicaId id, bool needsParent, byte[]? damaged) => all.Add(new ReplicaRemains(
            new GroupCopy(replica.Host.Name, replica.Group, id, of.Descriptor, of.LastApplied)
            {
                Keys = of.KeyCount,
                LastVersion = of.LastVersion,
                OpenTransactions = of.Transactions.PreparedCount,
                Merges = MergeProgress.Of(of.Merges),
                MergePartner = of.Merges.Frozen?.Target ?? of.Merges.Incoming?.Source.Group ?? default,
                NeedsParent = needsParent,
                Leads = replica.Report is not null,
                Restore = RestoreRow.Find(of),
                DamagedKey = damaged,
            }, of, capture.Term));
    }

    public static void DisposeAll(List<ReplicaRemains>? all) => all?.ForEach(one => one.Dispose());

    public void Dispose() => State.Dispose();

    /// <summary>All rows of a copy of the meta group.</summary>
    public List<MetaRow> ReadRows()
    {
        List<MetaRow> rows = [];
        while (true)
        {
            var scan = new ReadBatchWriter();
            scan.AddScan(ColumnFamily.Default, rows.Count == 0 ? [] : KeyRange.NextKey(rows[^1].Key), [], 0, reverse: false);
            var answers = new AnswerBatchWriter();
            State.Read(scan.ToArray(), answers, isStale: true);
            OperationAnswer page = OperationAnswer.ReadAll(answers.ToArray())[0];
            rows.AddRange(page.Rows.Select(row => new MetaRow(row.Key.ToArray(), row.Value.ToArray())));
            if (!page.HasMore) return rows;
        }
    }

    private readonly record struct Capture(GroupStateSnapshot State, LogEntry[] Entries, Term Term, bool IsSplitOff)
    {
        /// <summary>
        /// Returns null during the brief window in which the core has accepted a snapshot but the state has not been
        /// replaced yet.
        /// </summary>
        public static Capture? Of(Replica replica) => replica.State.LastApplied.Index != replica.Core.LastApplied
            ? null
            : new Capture(replica.State.Snapshot(), replica.Core.CopyUnapplied(), replica.Core.Term,
                replica.Snapshots.Taking.IsSplitOff);
    }
}
