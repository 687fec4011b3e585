public interface ICounter : IGrainWithStringKey
{
    Task<int> Get();

    Task<int> Add();
}

public sealed class CounterGrain([PersistentState("count")] IPersistentState<int> count) : Grain, ICounter
{
    public Task<int> Get() => Task.FromResult(count.State);

    public async Task<int> Add()
    {
        count.State++;
        await count.WriteStateAsync();
        return count.State;
    }
}
