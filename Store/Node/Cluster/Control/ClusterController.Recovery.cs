using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Applies a recovery's changes to the meta group's rows.</content>
internal sealed partial class ClusterController
{
    private IReadOnlyList<WriteOperation>? _repairs;

    /// <summary>
    /// Makes the next run write these rows, after which the controller reloads its state. The caller repeats the call
    /// until the rows are written.
    /// </summary>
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
