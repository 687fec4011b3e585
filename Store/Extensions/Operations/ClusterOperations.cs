using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <param name="Account">Null if no copy has reported yet.</param>
internal sealed record MoveReport(MoveKeys Keys, string Stage, MoveAccount? Account);

/// <summary>Asks the cluster's controller, and shows and finishes migrations from other providers.</summary>
internal sealed class ClusterOperations(IOperationCaller caller, CancellationToken token)
{
    /// <summary>Sends a request to the controller. The silo that takes it writes the audit line.</summary>
    /// <exception cref="AdministrationRefusedException">The controller refuses the request.</exception>
    public static async Task<AdministrationAnswer> AskAsync(
        IClusterAdministration administration, AdministrationRequest request, CancellationToken token)
    {
        // WaitAsync returns immediately when it is cancelled, even if the request runs on until its deadline.
        AdministrationAnswer answer = await administration.AdministerAsync(request, token).WaitAsync(token);
        return answer.Status != AdministrationStatus.Refused
            ? answer
            : throw new AdministrationRefusedException(answer.Text);
    }

    public async IAsyncEnumerable<MoveReport> ListMovesAsync()
    {
        await foreach (MoveRows move in MoveRows.ListAsync(caller.Store, new RecordStore(caller.Store), token))
        {
            MoveAccount? account = await move.ReadAccountAsync(token);
            yield return new MoveReport(move.Keys, await move.DescribeStageAsync(token), account);
        }
    }

    public async Task FinishMoveAsync(MoveKeys keys)
    {
        var move = new MoveRows(caller.Store, new RecordStore(caller.Store), keys);
        caller.Audited = AuditedAction.OfMove("finish", keys);
        if (!await move.TryFinishAsync(token))
            throw new ObstacleException(new Obstacle.IncompleteMove(await move.ExplainRefusalAsync(token)));
    }
}
