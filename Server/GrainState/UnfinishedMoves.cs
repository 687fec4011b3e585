using System.Collections.Concurrent;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Stops a silo from using a grain storage without its move while states are still to come. Their grains would begin
/// empty, and their first writes would hide the old states for good.
/// </summary>
/// <param name="others">Null if the application has registered a store of its own.</param>
internal sealed class UnfinishedMoves(SiloStates states, OtherProviders? others)
{
    private readonly ConcurrentDictionary<string, bool> _finished = [];
    private readonly ConcurrentDictionary<string, bool> _readable = [];

    public bool IsReadable(string storage) => _readable.ContainsKey(storage);

    /// <summary>Refuses a storage whose move has not finished, or was never begun.</summary>
    public async Task RequireReadableAsync(string storage, CancellationToken token)
    {
        if (IsReadable(storage)) return;
        await RequireFinishedAsync(storage, token);
        if (others is not null && LacksMove(storage) && await others.LeavesBehindAsync(storage, token))
        {
            throw new InvalidOperationException($"The states of the grain storage '{storage}' are in another provider, and "
                + $"have not moved. Start the silos with that provider and MoveIntoOrleansRaft(\"{storage}\"). "
                + OtherProviders.HowToBeginEmpty(storage));
        }
        _readable[storage] = true;
    }

    /// <summary>Refuses a storage whose move has begun and not finished.</summary>
    public async Task RequireFinishedAsync(string storage, CancellationToken token)
    {
        if (_finished.ContainsKey(storage)) return;
        if (LacksMove(storage) && await states.Rows.Store.GetAsync(AnyKindOf(storage).Move.Stage, default, token)
            is { Span: not [(byte)MoveStage.Finished] })
        {
            throw new InvalidOperationException($"The move into the grain storage '{storage}' has not finished, so "
                + "states may be missing. Start the silos with the old provider and MoveIntoOrleansRaft again, and "
                + "finish it.");
        }
        _finished[storage] = true;
    }

    private StateKind AnyKindOf(string storage) => new(states.Rows.Service, ProviderKeys.Part(storage), "", "");

    private bool LacksMove(string storage) =>
        states.OptionsOf(AnyKindOf(storage)) is not null && states.MoveOf(AnyKindOf(storage)) is null;
}
