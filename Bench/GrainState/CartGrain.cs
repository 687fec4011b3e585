namespace Orleans.Raft.Bench;

internal interface ICartGrain : IGrainWithIntegerKey
{
    Task Write();
}

[GenerateSerializer]
internal sealed class Cart
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public string Text { get; set; } = new('x', 200);
}

internal sealed class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, ICartGrain
{
    public Task Write()
    {
        cart.State.Count++;
        return cart.WriteStateAsync();
    }
}
