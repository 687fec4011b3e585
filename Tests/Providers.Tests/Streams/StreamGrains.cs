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

[ImplicitStreamSubscription("broken")]
public sealed class BrokenGrain : Grain, IGrainWithGuidKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => throw new FormatException();
}
