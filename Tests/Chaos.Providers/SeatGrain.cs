using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Chaos.Providers;

[GenerateSerializer]
internal sealed record Seat([property: Id(0)] int? Number, [property: Id(1)] int Colour);

internal interface ISeatGrain : IGrainWithIntegerKey
{
    /// <summary>Returns false if another grain has the number.</summary>
    Task<bool> Change(Seat seat);
}

internal sealed class SeatGrain([PersistentState("seat")] IPersistentState<Seat> state) : Grain, ISeatGrain
{
    public async Task<bool> Change(Seat seat)
    {
        state.State = seat;
        try
        {
            await state.WriteStateAsync();
            return true;
        }
        catch (UniqueIndexException)
        {
            return false;
        }
    }
}
