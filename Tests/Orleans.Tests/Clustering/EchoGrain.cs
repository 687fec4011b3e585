namespace Orleans.Raft.Orleans.Tests;

public interface IEchoObserver : IGrainObserver
{
    Task<string> Ask();
}

/// <summary>An application's grain with the kinds of call that Orleans carries in different ways.</summary>
public interface IEchoGrain : IGrainWithIntegerKey
{
    Task<string[]> ReadContext();

    Task<string> CallBack(IEchoObserver observer);

    IAsyncEnumerable<int> Count(int count);

    Task<int> CountSilos();
}

public sealed class EchoGrain : Grain, IEchoGrain
{
    public Task<string[]> ReadContext() => Task.FromResult(RequestContext.Keys.ToArray());

    public Task<string> CallBack(IEchoObserver observer) => observer.Ask();

    public IAsyncEnumerable<int> Count(int count) => AsyncEnumerable.Range(0, count);

    public async Task<int> CountSilos() => (await GrainFactory.GetGrain<IManagementGrain>(0).GetHosts()).Count;
}
