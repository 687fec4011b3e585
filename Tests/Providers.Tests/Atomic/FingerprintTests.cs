using System.Collections;
using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Server;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Which calls count as the same one under a name.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class FingerprintTests(AtomicCluster cluster)
{
    [Alias("fingerprints")]
    public interface ICalls : IGrainWithStringKey
    {
        [Alias("take")]
        Task Take(object? value, CancellationToken token = default);

        Task Pay(Before.Order order);

        Task Pay(After.Order order);

        Task Mark<T>();

        Task Limit(int? limit);
    }

    public interface IOtherCalls : IGrainWithStringKey
    {
        [Alias("take")]
        Task Take(object? value);
    }

    [Fact]
    public void Equal_arguments_have_one_hash_in_any_order_and_form()
    {
        string[] keys = [.. Enumerable.Range(0, 20).Select(number => $"item-{number}")];
        var shared = new Seat { Row = 1 };
        AssertEqual(keys.ToDictionary(key => key), Enumerable.Reverse(keys).ToImmutableDictionary(key => key));
        AssertEqual(keys.ToHashSet(), Enumerable.Reverse(keys).ToImmutableHashSet());
        AssertEqual(keys, keys.ToList());
        AssertEqual(10.5m, 10.500m);
        AssertEqual(new DateTimeOffset(2030, 1, 1, 1, 0, 0, TimeSpan.FromHours(1)),
            new DateTimeOffset(2030, 1, 1, 0, 0, 0, default));
        AssertEqual(new[] { shared, shared }, new Seat[] { new() { Row = 1 }, new() { Row = 1 } });
        AssertEqual(new Seat { Row = 1, NotSent = 1 }, new Seat { Row = 1, NotSent = 2 });
        AssertEqual((1, keys.ToHashSet()), (1, Enumerable.Reverse(keys).ToHashSet()));
        AssertEqual(Ring(1, 2), Ring(1, 2));
    }

    [Fact]
    public void Whatever_Orleans_sends_tells_arguments_apart()
    {
        object?[] different =
        [
            null, 0, 0L, "", "0", 0m, 1m, -1m, 0.1, true, false, Guid.Empty, Guid.AllBitsSet, DayOfWeek.Monday,
            new int[] { 1, 2 }, new int[] { 2, 1 }, new int[] { 0 }, new int[] { 0, 0 }, Array.Empty<int>(),
            new int?[] { null }, new int[,] { { 1, 2 } }, new int[,] { { 1 }, { 2 } }, new byte[] { 1 },
            default(ImmutableArray<int>), (1, 2), (2, 1), (0, 1), (1, 0),
            new Payment { To = "ann", Amounts = [5] }, new Payment { To = "bob", Amounts = [5] },
            new Basket { Owner = "ann" }, new Basket { Owner = "bob" }, Filled(new Basket { Owner = "bob" }),
            new Dictionary<Seat, int> { [new() { Row = 1 }] = 1 },
            new Dictionary<Seat, int> { [new() { Row = 2 }] = 1 },
            new Dictionary<int, int> { [1] = 2 }, new Dictionary<int, int> { [2] = 1 },
            new Seat(), new WindowSeat(), new WindowSeat { Row = 1 }, new WindowSeat { Side = 1 },
            Ring(1, 2), Ring(1, 3), cluster.NewWallet(), cluster.NewWallet(),
        ];
        Assert.Distinct(different.Select(HashOf));

        static Basket Filled(Basket basket)
        {
            basket.Add(1);
            return basket;
        }
    }

    [Fact]
    public void The_interface_the_overload_and_the_type_arguments_count() => Assert.Distinct(
    [
        HashOf<ICalls>("Take", [1, default(CancellationToken)]), HashOf<IOtherCalls>("Take", [1]),
        HashOf<ICalls>("Pay", [new Before.Order("a", 1)]), HashOf<ICalls>("Pay", [new After.Order("a", 1)]),
        HashOf<ICalls>("Mark", [], typeof(int)), HashOf<ICalls>("Mark", [], typeof(long)),
        HashOf<ICalls>("Limit", [0]), HashOf<ICalls>("Limit", [null]),
    ]);

    [Fact]
    public void A_later_build_gets_the_same_hash()
    {
        UInt128 hash = HashAs<Before.Order>(new("a", 1));
        Assert.Equal(hash, HashAs<After.Order>(new("a", 1)));
        Assert.NotEqual(hash, HashAs<After.Order>(new("a", 1) { Coupon = "free" }));
        // Stored receipts have such hashes. The second has the aliases of its interface and method, not their names.
        Assert.Equal("58572D9B1E2427A3838D0D512A1EEEBD", $"{hash:X32}");
        UInt128 ofDictionary = HashOf(new Dictionary<string, decimal> { ["a"] = 1.5m });
        Assert.Equal("1C617DA530183B7437E49F4BCD532B23", $"{ofDictionary:X32}");
    }

    [Fact]
    public void The_classes_of_items_count_whatever_the_class_of_their_collection_is()
    {
        UInt128 hash = HashAs<IReadOnlyList<Seat>>(new List<WindowSeat> { new() });
        Assert.Equal(hash, HashAs<IReadOnlyList<Seat>>(new Seat[] { new WindowSeat() }));
        Assert.NotEqual(hash, HashAs<IReadOnlyList<Seat>>(new List<Seat> { new() }));
    }

    private static Link Ring(int first, int second)
    {
        var link = new Link { Value = first };
        link.Next = new Link { Value = second, Next = link };
        return link;
    }

    private void AssertEqual(object one, object other) => Assert.Equal(HashOf(one), HashOf(other));

    private UInt128 HashAs<T>(T argument) =>
        new CallFingerprint(cluster.Silo.GetRequiredService<Serializer>()).OfDeclared(typeof(T), argument);

    private UInt128 HashOf(object? argument) =>
        HashOf<ICalls>("Take", [argument, new CancellationToken(canceled: true)]);

    /// <summary>Fills the request that Orleans has generated for a method.</summary>
    private UInt128 HashOf<TContract>(string method, object?[] arguments, Type? typeArgument = null)
    {
        IInvokable call = typeof(TContract).Assembly.GetTypes()
            .Where(type => type.Name.StartsWith($"Invokable_{typeof(TContract).Name}_", StringComparison.Ordinal))
            .Select(type => type.IsGenericTypeDefinition ? type.MakeGenericType(typeArgument ?? typeof(int)) : type)
            .Select(type => (IInvokable)Activator.CreateInstance(type)!)
            .Single(one => one.GetMethod().Name == method && one.GetMethod().GetParameters().Zip(arguments)
                .All(pair => pair.Second is null || pair.First.ParameterType.IsInstanceOfType(pair.Second)));
        for (int place = 0; place < arguments.Length; place++) call.SetArgument(place, arguments[place]!);
        return new CallFingerprint(cluster.Silo.GetRequiredService<Serializer>()).Of(call);
    }

    [GenerateSerializer]
    public class Seat
    {
        [Id(0)]
        public int Row { get; set; }

        [field: NonSerialized]
        public int NotSent { get; set; }
    }

    [GenerateSerializer]
    public sealed class WindowSeat : Seat
    {
        [Id(0)]
        public int Side { get; set; }
    }

    [GenerateSerializer]
    public sealed class Link
    {
        [Id(0)]
        public int Value { get; set; }

        [Id(1)]
        public Link? Next { get; set; }
    }

#pragma warning disable CA1710 // These classes are collections by accident, as an application's may be.
    [GenerateSerializer]
    public sealed class Payment : IEnumerable<int>
    {
        [Id(0)]
        public string To { get; set; } = "";

        [Id(1)]
        public List<int> Amounts { get; set; } = [];

        public IEnumerator<int> GetEnumerator() => Amounts.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    [GenerateSerializer]
    public sealed class Basket : List<int>
    {
        [Id(0)]
        public string Owner { get; set; } = "";
    }
#pragma warning restore CA1710

    public static class Before
    {
        [GenerateSerializer]
        public sealed record Order(string Item, int Count);
    }

    /// <summary>The next build has renamed both members, widened one, and added two.</summary>
    public static class After
    {
        [GenerateSerializer]
        public sealed record Order(string Product, long Quantity, decimal Discount = 0.00m)
        {
            [Id(0)]
            public string? Coupon { get; init; }
        }
    }
}
