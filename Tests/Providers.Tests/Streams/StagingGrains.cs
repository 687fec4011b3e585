using Orleans.Runtime.Placement;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

public interface IStepsGrain : IGrainWithGuidKey
{
    /// <summary>Runs steps: a number stages it, with "b" after it for the second state; the words are calls.</summary>
    Task Run(string steps);

    Task<SiloAddress> Where();

    Task MoveTo(SiloAddress silo);
}

public interface IStagingGrain : IStepsGrain;

public interface IClaimingGrain : IStepsGrain;

public interface IForeignGrain : IGrainWithGuidKey
{
    Task Stage();
}

public abstract class MovingGrain : Grain
{
    protected IAsyncStream<int> OwnStream =>
        this.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", this.GetPrimaryKey());

    public Task<SiloAddress> Where() => Task.FromResult(GrainContext.Address.SiloAddress!);

    public Task MoveTo(SiloAddress silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        MigrateOnIdle();
        return Task.CompletedTask;
    }
}

/// <summary>Stages events for the stream with its own key.</summary>
public sealed class StagingGrain([PersistentState("a")] IPersistentState<TokenState> a,
    [PersistentState("b")] IPersistentState<TokenState> b, [PersistentState("a")] IPersistentState<TokenState> rival)
    : MovingGrain, IStagingGrain
{
    public async Task Run(string steps)
    {
        IStreamProvider provider = this.GetStreamProvider(SharedCluster.Streams);
        IAsyncStream<int> stream = OwnStream;
        foreach (string step in steps.Split(' '))
        {
            if (int.TryParse(step, out int number)) this.StageEvent(stream, number, a);
            else if (int.TryParse(step[..^1], out number)) this.StageEvent(stream, number, b);
            else if (step == "any") this.StageEvent(stream, 0);
            else if (step == "huge") this.StageEvent(provider.GetStream<byte[]>("huge", "a"), new byte[600_000]);
            else if (step == "end") DeactivateOnIdle();
            else await CallAsync(step);
        }
    }

    private Task CallAsync(string step) => step switch
    {
        "write" => a.WriteStateAsync(),
        "read" => a.ReadStateAsync(),
        "clear" => a.ClearStateAsync(),
        "write-b" => b.WriteStateAsync(),
        "read-b" => b.ReadStateAsync(),
        _ => rival.WriteStateAsync(),
    };
}

/// <summary>Stages events for changes that its storage may refuse.</summary>
public sealed class ClaimingGrain([PersistentState("claim", SharedCluster.SmallStates)] IPersistentState<NameClaim> claim,
    [PersistentState("foreign", SharedCluster.Foreign)] IPersistentState<NameClaim> foreign) : MovingGrain, IClaimingGrain
{
    private Task _queued = Task.CompletedTask;

    public static Guid RivalOf(Guid key) => new([.. key.ToByteArray().Reverse()]);

    public async Task Run(string steps)
    {
        foreach (string step in steps.Split(' '))
        {
            if (int.TryParse(step, out int number)) this.StageEvent(OwnStream, number, claim);
            else if (step.Split('-') is ["unstage", [var digit]]) Assert.True(this.UnstageEvent(OwnStream, digit - '0'));
            else if (step == "foreign") this.StageEvent(OwnStream, 0, foreign);
            else if (step == "any") this.StageEvent(OwnStream, 0);
            else if (step == "keep") this.KeepStagedEvents();
            else if (step == "count") claim.State.Count++;
            else if (step is "large" or "small") claim.State.Padding = new string('x', step == "large" ? 2000 : 0);
            else if (step is "own" or "taken" or "undo") claim.State.Name = NameFor(step);
            else await CallAsync(step);
        }
    }

    private string? NameFor(string step) =>
        step == "undo" ? null : $"{(step == "own" ? this.GetPrimaryKey() : RivalOf(this.GetPrimaryKey()))}";

    private Task CallAsync(string step) => step switch
    {
        "write" => Task.WhenAll(_queued, claim.WriteStateAsync()),
        "read" => claim.ReadStateAsync(),
        "clear" => claim.ClearStateAsync(),
        "queue" => QueueAsync(FailAsync),
        "clearing" => QueueAsync(claim.ClearStateAsync),
        "try" => FailAsync(),
        _ => GrainFactory.GetGrain<IClaimingGrain>(RivalOf(this.GetPrimaryKey())).Run("clear"),
    };

    /// <summary>Begins a write, so that the next one queues behind it.</summary>
    private async Task QueueAsync(Func<Task> write)
    {
        _queued = write();
        await Task.Yield();
    }

    private async Task FailAsync()
    {
        Task earlier = _queued;
        await Assert.ThrowsAnyAsync<OrleansException>(claim.WriteStateAsync);
        await earlier;
    }
}

public sealed class ForeignGrain([PersistentState("foreign", SharedCluster.Foreign)] IPersistentState<NameClaim> state)
    : MovingGrain, IForeignGrain
{
    public Task Stage()
    {
        this.StageEvent(OwnStream, state.State.Count);
        return Task.CompletedTask;
    }
}
