using Orleans.Raft.Extensions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Says that every silo has the secret, as in a cluster of one.</summary>
internal sealed class OnlySilo : ISecretRollout
{
    public bool IsEverywhere => true;

    public bool IsOpen => false;

    public Task RefreshAsync() => Task.CompletedTask;
}
