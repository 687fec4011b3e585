namespace Orleans.Raft.KeyValue;

/// <content>Taking over what a recovery has changed.</content>
internal sealed partial class ClusterController
{
    private IReadOnlyList<WriteOperation>? _repairs;

    /// <summary>Writes rows in the next run and starts over from them. The caller repeats this until they are
    /// written.</summary>
    public void Repair(IReadOnlyList<WriteOperation> rows)
    {
        lock (_lock)
        {
            if (ActiveRegistry() is null) return;
            _repairs = rows;
            _runs.NoteNews();
        }
    }

    private async Task RepairAsync(IReadOnlyList<WriteOperation> rows)
    {
        lock (_lock) Resign();
        await node.WriteRowsAsync(rows);
    }
}
