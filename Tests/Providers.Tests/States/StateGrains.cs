using Orleans.Raft.Grains.Interfaces;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed record User
{
    [Id(0)]
    public string? Email { get; set; }

    [Id(1)]
    public string? Team { get; set; }

    [Id(2)]
    public int Age { get; set; }

    [Id(3)]
    public string? Tags { get; set; }

    [Id(4)]
    public TimeSpan? Life { get; set; }

    [Id(5)]
    public string? Picture { get; set; }
}

public interface IUserGrain : IGrainWithStringKey
{
    /// <summary>
    /// Returns "OK", the name of a unique index that refuses the write, or the message of a conflict.
    /// </summary>
    Task<string> Write(User? user);

    Task<User?> Read();
}

[GrainType("user")]
public sealed class UserGrain([PersistentState("profile")] IPersistentState<User> state) : Grain, IUserGrain
{
    public async Task<string> Write(User? user)
    {
        try
        {
            if (user is not null) state.State = user;
            await (user is null ? state.ClearStateAsync() : state.WriteStateAsync());
            return "OK";
        }
        catch (UniqueIndexException taken)
        {
            return taken.IndexName;
        }
        catch (InconsistentStateException conflict)
        {
            return conflict.Message;
        }
    }

    public async Task<User?> Read()
    {
        await state.ReadStateAsync();
        return state.RecordExists ? state.State : null;
    }
}
