using System.Collections.Concurrent;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Stops a silo from using a grain storage without its move while states are still to come. Their grains would begin
/// empty, and their first writes would hide the old states for good.
/// </summary>
internal sealed class UnfinishedMoves(SiloStates states)
{
    private readonly ConcurrentDictionary<string, bool> _checked = [];

    public bool IsChecked(string storage) => _checked.ContainsKey(storage);

    public async Task RequireNoneAsync(string storage, CancellationToken token)
    {
        if (IsChecked(storage)) return;
        var any = new StateKind(states.Rows.Service, ProviderKeys.Part(storage), "", "");
        bool lacksMove = states.OptionsOf(any) is not null && states.MoveOf(any) is null;
        if (lacksMove && await states.Rows.Store.GetAsync(any.Move.Stage, default, token)
            is { Span: not [(byte)MoveStage.Finished] })
        {
            throw new InvalidOperationException($"The move into the grain storage '{storage}' has not finished, so "
                + "states may be missing. Start the silos with the old provider and MoveIntoOrleansRaft again, and "
                + "finish it.");
        }
        _checked[storage] = true;
    }
}
