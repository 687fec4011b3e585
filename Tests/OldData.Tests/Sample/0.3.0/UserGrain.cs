using Orleans.Streams;

namespace Orleans.Raft.OldData.Tests;

[GenerateSerializer]
public sealed record User(string Email, int Age);

public interface IUser : IGrainWithStringKey
{
    /// <summary>Also publishes the address, through the outbox.</summary>
    Task Write(User user);
}

public sealed class UserGrain([PersistentState("user")] IPersistentState<User> state) : Grain, IUser
{
    public Task Write(User user)
    {
        state.State = user;
        this.StageEvent(this.GetStreamProvider(IndexesAndLogs.Streams).GetStream<string>("users", "all"), user.Email);
        return state.WriteStateAsync();
    }
}
