using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

public interface IImplicitGrain : IGrainWithGuidKey
{
    Task Deactivate();
}

[GenerateSerializer]
public sealed class TokenState
{
    [Id(0)]
    public StreamSequenceToken? Last { get; set; }
}

/// <summary>Keeps its last token in its state, and resumes from it.</summary>
[ImplicitStreamSubscription("implicit")]
public sealed class ImplicitGrain([PersistentState("token")] IPersistentState<TokenState> state)
    : Grain, IImplicitGrain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(
        async (item, token) =>
        {
            await Recorders.Of(this.GetPrimaryKey()).OnNextAsync(item, token);
            state.State.Last = token;
            await state.WriteStateAsync();
        }, state.State.Last);

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface IExplicitGrain : IGrainWithGuidKey
{
    Task Subscribe();
}

/// <summary>Subscribes to the stream with its own key, and resumes without a token.</summary>
public sealed class ExplicitGrain : Grain, IExplicitGrain
{
    private IAsyncStream<int> Stream =>
        this.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", this.GetPrimaryKey());

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (StreamSubscriptionHandle<int> handle in await Stream.GetAllSubscriptionHandles())
            await handle.ResumeAsync(Recorders.Of(Stream));
    }

    public Task Subscribe() => Stream.SubscribeAsync(Recorders.Of(Stream));
}

public interface IStagingGrain : IGrainWithGuidKey
{
    /// <summary>Runs steps: a number stages it, with "b" after it for the second state; the words are calls.</summary>
    Task Run(string steps);
}

/// <summary>Stages events for the stream with its own key.</summary>
public sealed class StagingGrain([PersistentState("a")] IPersistentState<TokenState> a,
    [PersistentState("b")] IPersistentState<TokenState> b, [PersistentState("a")] IPersistentState<TokenState> rival)
    : Grain, IStagingGrain
{
    public async Task Run(string steps)
    {
        IStreamProvider provider = this.GetStreamProvider(SharedCluster.Streams);
        IAsyncStream<int> stream = provider.GetStream<int>("plain", this.GetPrimaryKey());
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
