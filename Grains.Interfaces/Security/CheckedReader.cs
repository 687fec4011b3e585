using System.IO.Pipelines;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Runs a check before the first read. The check cannot run earlier, because a gateway sends nothing until the Orleans
/// client has written to the connection.
/// </summary>
internal sealed class CheckedReader(PipeReader inner, Func<Task> check) : PipeReader
{
    public bool HasPassed { get; private set; }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        HasPassed ? inner.ReadAsync(cancellationToken) : ReadFirstAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return HasPassed && inner.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed) => inner.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        inner.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private async ValueTask<ReadResult> ReadFirstAsync(CancellationToken cancellationToken)
    {
        await check().WaitAsync(cancellationToken);
        HasPassed = true;
        return await inner.ReadAsync(cancellationToken);
    }
}
