using System.Collections.Concurrent;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The check of a silo's providers, which may still be to come when a grain activates.</summary>
internal interface ISiloVerdict
{
    /// <exception cref="InvalidOperationException">The silo is refused, and is about to stop.</exception>
    ValueTask RequireAcceptedAsync(CancellationToken token);
}

/// <summary>
/// Stops a silo from using a grain storage without its move while states are still to come. Their grains would begin
/// empty, and their first writes would hide the old states for good.
/// </summary>
/// <param name="others">Null if the application has registered a store of its own.</param>
/// <param name="silo">Null likewise.</param>
internal sealed class UnfinishedMoves(SiloStates states, OtherProviders? others, ISiloVerdict? silo, MoveGuard guard)
{
    private readonly ConcurrentDictionary<string, bool> _finished = [];
    private readonly ConcurrentDictionary<string, bool> _readable = [];

    public bool IsReadable(string storage) => _readable.ContainsKey(storage);

    /// <summary>Refuses a storage whose move has not finished, or was never begun.</summary>
    public async Task RequireReadableAsync(string storage, CancellationToken token)
    {
        if (IsReadable(storage)) return;
        await RequireFinishedAsync(storage, token);
        if (LacksMove(storage) && await LeavesBehindAsync(storage, token))
        {
            throw new InvalidOperationException($"The states of the grain storage '{storage}' are in another provider, and "
                + $"have not been migrated. Start the silos with that provider and MoveIntoOrleansRaft(\"{storage}\"). "
                + OtherProviders.HowToBeginEmpty(storage));
        }
        if (silo is not null) await silo.RequireAcceptedAsync(token);
        _readable[storage] = true;
    }

    /// <summary>Refuses a storage whose move has begun and not finished.</summary>
    public async Task RequireFinishedAsync(string storage, CancellationToken token)
    {
        if (_finished.ContainsKey(storage)) return;
        if (LacksMove(storage) && await guard.MoveOf(storage).FindAsync(token) is { IsFinished: false })
        {
            throw new InvalidOperationException($"The migration into the grain storage '{storage}' has not finished, so "
                + "states may be missing. Start the silos with the old provider and MoveIntoOrleansRaft again, and "
                + "finish it.");
        }
        _finished[storage] = true;
    }

    /// <summary>Refuses the store's provider for transactional states, events or journals if another provider has them. A
    /// silo's start checks that too, but grains can activate before it does.</summary>
    /// <param name="provider">Named as in <see cref="SiloProvider"/>.</param>
    public async Task RequireNoOtherAsync(string provider, CancellationToken token)
    {
        if (IsReadable(provider)) return;
        if (await LeavesBehindAsync(provider, token)) throw new InvalidOperationException(UnmovableProviders.Explain(provider));
        if (silo is not null) await silo.RequireAcceptedAsync(token);
        _readable[provider] = true;
    }

    private async Task<bool> LeavesBehindAsync(string name, CancellationToken token) => others is not null
        && await guard.JudgeAsync(new(name, ProviderUse.Own), token) != ProviderRefusal.None && !others.Storages.Contains(name);

    private StateKind AnyKindOf(string storage) => new(states.Rows.Service, ProviderKeys.Part(storage), "", "");

    private bool LacksMove(string storage) =>
        states.OptionsOf(AnyKindOf(storage)) is not null && states.MoveOf(AnyKindOf(storage)) is null;
}
