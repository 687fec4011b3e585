using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Bench;

/// <summary>Where a grain class keeps its states. The name is also that of its grain type and of its storage.</summary>
internal enum CartStorage
{
    Raft,

    /// <summary>The control, which shows the noise.</summary>
    RaftTwin,

    /// <summary>The store with Orleans' own grain directory, which the rivals use too.</summary>
    RaftWithoutDirectory,
    RaftBinary,

    /// <summary>The states have a history.</summary>
    RaftHistory,

    /// <summary>The grain's method is atomic.</summary>
    RaftAtomic,

    /// <summary>The states are divided among this many groups, as their growth would divide them.</summary>
    Raft8Groups,
    Raft64Groups,
    Raft256Groups,

    /// <summary>64 groups, and each grain runs on the leader of its state.</summary>
    Raft64Placed,

    /// <summary>The same with 16 groups, by <c>UseOrleansRaftStatePlacement</c> instead of the attribute.</summary>
    Raft16Placed,

    AdoNet,
    RedisBinary,
    RedisReplicated,
    Valkey,
    Garnet,
    Redis,
}

internal interface ICartGrain : IGrainWithIntegerKey
{
    /// <param name="lines">How many lines the cart has.</param>
    Task Write(int lines, CartChange change);
}

internal interface IAtomicCartGrain : IGrainWithIntegerKey
{
    [Atomic]
    Task Write(int lines, CartChange change);
}

[GenerateSerializer]
internal class Cart
{
    [Id(0)]
    public int Count { get; set; }

    [Id(1)]
    public string Text { get; set; } = new('x', 200);

    [Id(2)]
    public List<CartLine>? Lines { get; set; }

    public void Change(int lines, CartChange change)
    {
        Count++;
        if (lines > 0) Lines = CartLine.Change(Lines, lines, change);
    }
}

/// <summary>Only this class has a history.</summary>
internal sealed class KeptCart : Cart;

internal abstract class CartGrain(IPersistentState<Cart> cart) : CartGrain<Cart>(cart)
{
    public const string StoreDirectory = "carts";
}

internal abstract class CartGrain<TCart>(IPersistentState<TCart> cart) : Grain, ICartGrain where TCart : Cart
{
    public Task Write(int lines, CartChange change)
    {
        cart.State.Change(lines, change);
        return cart.WriteStateAsync();
    }
}

[GrainType(nameof(CartStorage.Raft)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class RaftCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RaftTwin)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class RaftTwinCart(
    [PersistentState("cart", nameof(CartStorage.RaftTwin))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Raft8Groups)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class Raft8GroupsCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Raft64Groups)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class Raft64GroupsCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Raft256Groups)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class Raft256GroupsCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Raft64Placed)), StatePlacement, GrainDirectory(StoreDirectory)]
internal sealed class Raft64PlacedCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Raft16Placed)), GrainDirectory(StoreDirectory)]
internal sealed class Raft16PlacedCart(
    [PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RaftWithoutDirectory)), ByKeyPlacement]
internal sealed class RaftWithoutDirectoryCart(
    [PersistentState("cart", nameof(CartStorage.RaftWithoutDirectory))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RaftBinary)), ByKeyPlacement, GrainDirectory(StoreDirectory)]
internal sealed class RaftBinaryCart(
    [PersistentState("cart", nameof(CartStorage.RaftBinary))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RaftHistory)), ByKeyPlacement, GrainDirectory(CartGrain.StoreDirectory)]
internal sealed class RaftHistoryCart(
    [PersistentState("cart", nameof(CartStorage.RaftHistory))] IPersistentState<KeptCart> cart) : CartGrain<KeptCart>(cart);

[GrainType(nameof(CartStorage.RaftAtomic)), ByKeyPlacement, GrainDirectory(CartGrain.StoreDirectory)]
internal sealed class RaftAtomicCart([PersistentState("cart", nameof(CartStorage.Raft))] IPersistentState<Cart> cart)
    : Grain, IAtomicCartGrain
{
    public Task Write(int lines, CartChange change)
    {
        cart.State.Change(lines, change);
        return Task.CompletedTask;
    }
}

[GrainType(nameof(CartStorage.AdoNet)), ByKeyPlacement]
internal sealed class AdoNetCart(
    [PersistentState("cart", nameof(CartStorage.AdoNet))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RedisBinary)), ByKeyPlacement]
internal sealed class RedisBinaryCart(
    [PersistentState("cart", nameof(CartStorage.RedisBinary))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.RedisReplicated)), ByKeyPlacement]
internal sealed class RedisReplicatedCart(
    [PersistentState("cart", nameof(CartStorage.RedisReplicated))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Redis)), ByKeyPlacement]
internal sealed class RedisCart(
    [PersistentState("cart", nameof(CartStorage.Redis))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Valkey)), ByKeyPlacement]
internal sealed class ValkeyCart(
    [PersistentState("cart", nameof(CartStorage.Valkey))] IPersistentState<Cart> cart) : CartGrain(cart);

[GrainType(nameof(CartStorage.Garnet)), ByKeyPlacement]
internal sealed class GarnetCart(
    [PersistentState("cart", nameof(CartStorage.Garnet))] IPersistentState<Cart> cart) : CartGrain(cart);

/// <summary>Puts a third of the grains on each silo.</summary>
[GenerateSerializer]
internal sealed class ByKeyPlacement : PlacementStrategy;

[AttributeUsage(AttributeTargets.Class)]
internal sealed class ByKeyPlacementAttribute() : PlacementAttribute(new ByKeyPlacement());

/// <param name="ports">The silos' ports, in the order of their numbers.</param>
internal sealed class ByKeyDirector(int[] ports) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        int port = ports[target.GrainIdentity.GetIntegerKey() % ports.Length];
        return Task.FromResult(context.GetCompatibleSilos(target).Single(silo => silo.Endpoint.Port == port));
    }
}
