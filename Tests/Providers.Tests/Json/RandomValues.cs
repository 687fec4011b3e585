using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Collections.Specialized;
using System.Globalization;
using System.Net;
using System.Numerics;
using Orleans.Raft.Providers.Tests.Shapes;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Gets the source of the values of a type that was drawn at random.</summary>
internal interface IDrawn
{
    void Take<T>(Func<T> next);
}

/// <summary>Draws types from those that Orleans' binary serializer supports, and values of them.</summary>
internal sealed class RandomValues(Random random, IGrainFactory grains)
{
    private static readonly string[] Texts =
    [
        "", "a", "B", "$id", "$ref", "$type", "$values", "$exact", "$pairs", "7", "a\"b\\c\n\u0001\u2028é😀",
        "2020-01-02T03:04:05Z", "/Date(5)/",
    ];

    public void Draw(int depth, IDrawn user)
    {
        if (depth == 0) DrawLeaf(user);
        else Draw(depth - 1, new Wrapper(this, random, user));
    }

    private T Pick<T>(params T[] values) => values[random.Next(values.Length)];

    // Each string is a new object, because the binary serializer writes a repeated one as a reference.
    private string Text() => new(Pick(Texts).AsSpan());

    private DateTime Time() => new(Pick(638_000_000_000_000_000, 638_000_000_001_230_000, 638_000_000_001_234_567),
        Pick(DateTimeKind.Utc, DateTimeKind.Unspecified, DateTimeKind.Local));

    private void DrawLeaf(IDrawn user) => Pick<Action>(
        () => user.Take(() => Pick(0, 1, -5, int.MinValue)),
        () => user.Take(() => Pick(0, 3, long.MaxValue)),
        () => user.Take(() => Pick(0UL, ulong.MaxValue)),
        () => user.Take(() => Pick<int?>(null, 0, 4)),
        () => user.Take(() => Pick<byte>(0, 200)),
        () => user.Take(() => Pick(true, false)),
        () => user.Take(() => Pick('\0', 'x', '"', '\ud800')),
        () => user.Take(() => Pick(0, -0.0, 1, 0.1, -1e300, 1e-7, 1e15, 1e22, double.NaN, double.NegativeInfinity)),
        () => user.Take(() => Pick(0, 1, 0.1f, float.MaxValue, float.PositiveInfinity)),
        () => user.Take(() => Pick(0, 1, 0.10m, decimal.MaxValue, 0.1234567890123456789012345678m)),
        () => user.Take(() => Pick(null, Text(), Text())),
        () => user.Take(() => Pick(default, new DateTime(0, DateTimeKind.Utc), Time(), Time())),
        () => user.Take(() => new DateTimeOffset(Time().Ticks, TimeSpan.FromMinutes(Pick(0, 90, -300)))),
        () => user.Take(() => Pick(TimeSpan.Zero, TimeSpan.MinValue, TimeSpan.FromSeconds(90_061.5))),
        () => user.Take(() => DateOnly.FromDateTime(Time())),
        () => user.Take(() => TimeOnly.FromDateTime(Time())),
        () => user.Take(() => Pick(Guid.Empty, new Guid(random.Next(), 1, 2, new byte[8]))),
        () => user.Take(() => Pick(Color.None, Color.Red, (Color)9)),
        () => user.Take(() => Pick(Wide.None, Wide.Low, Wide.Low | Wide.High)),
        () => user.Take(() => Pick(BigInteger.Zero, 5, BigInteger.Pow(7, 70))),
        () => user.Take(() => Pick(Int128.Zero, 5, Int128.MinValue)),
        () => user.Take(() => Pick(Half.Zero, Half.E)),
        () => user.Take(() => Pick<byte[]?>(null, [], [1, 2, 255])),
        () => user.Take(() => new ReadOnlyMemory<byte>(Pick<byte[]>([3], [1, 2]))),
        () => user.Take(() => new Memory<int>([1, random.Next(9)])),
        () => user.Take(() => new ArraySegment<byte>([1, 2, 3], 1, Pick(1, 2))),
        () => user.Take(() => new Uri(Pick("http://localhost/a%20b#c", "a/b"), UriKind.RelativeOrAbsolute)),
        () => user.Take(() => Pick(new Version(1, 2), new Version(1, 2, 3, 4))),
        () => user.Take(() => Pick(null, IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1"))),
        () => user.Take(() => new IPEndPoint(IPAddress.Parse("192.0.2.1"), Pick(0, 80))),
        () => user.Take(() => GrainId.Create("type", $"{Text()}{Pick("", "x")}" is [_, ..] key ? key : "k")),
        () => user.Take(() => Pick<GrainId?>(null, GrainId.Create("a", "b"))),
        () => user.Take(() => Pick<Small<int>?>(null, new(0), new(2))),
        () => user.Take(() => Pick<(int, Color)?>(null, (1, Color.Red))),
        () => user.Take(() => Pick<ImmutableArray<int>?>(null, [1])),
        () => user.Take(() => Pick<DateOnly?>(null, new(2020, 1, 2))),
        () => user.Take(() => Pick<Color?>(null, Color.None, Color.Red)),
        () => user.Take(() => StreamId.Create("space", Pick("a", "b"))),
        () => user.Take(() => Pick(null, grains.GetGrain<IManagementGrain>(Pick(0, 1)))),
        () => user.Take(() => Pick(typeof(int), typeof(Cell))),
        () => user.Take(() => new CultureInfo("")),
        () => user.Take(() => new BitVector32(Pick(1, 5))),
        () => user.Take(() => new NameValueCollection { ["a"] = Pick("b", "c") }),
        () => user.Take(() => new ArrayList { 1, Pick(1.5m, 2m) }),
        () => user.Take(() => new Cell(Pick(0, 1), Pick(0, 2))))();

    private sealed class Wrapper(RandomValues values, Random random, IDrawn user) : IDrawn
    {
        public void Take<T>(Func<T> next) =>
            values.Pick<Action>(() => InClass(next), () => InList(next), () => InDictionary(next))();

        private List<T> Some<T>(Func<T> next) => [.. Enumerable.Range(0, random.Next(4)).Select(_ => next())];

        private void InClass<T>(Func<T> next) => values.Pick<Action>(
            () => user.Take(() => new Box<T> { Value = next(), Number = random.Next(2) }),
            () => user.Take(() => next() is var first ? new Twins<T>(first, values.Pick(first, next())) : null),
            () => user.Take(() => new Positional<T>(next(), values.Pick(null, "note"))),
            () => user.Take(() => new Small<T>(next())),
            () => user.Take(() => new Hidden<T>().With(next())),
            () => user.Take(() => new TwoWays<T>(next(), random.Next(2))),
            () => user.Take<Base>(() => new Derived<T> { Value = next(), Inherited = random.Next(2) }),
            () => user.Take<IShape>(() => new Box<T> { Value = next() }),
            () => user.Take<object?>(() => next()),
            () => user.Take<object?>(() => next()),
            () => user.Take(() => (next(), 1)),
            () => user.Take(() => Tuple.Create(next(), "x")),
            () => user.Take(() => KeyValuePair.Create(1, next())))();

        private void InList<T>(Func<T> next) => values.Pick<Action>(
            () => user.Take(() => Some(next)),
            () => user.Take(() => Some(next).ToArray()),
            () => user.Take(() => new[,] { { next() }, { next() } }),
            () => user.Take<IReadOnlyList<T>>(() => [next(), next()]),
            () => user.Take<IList<T>>(() => values.Pick<IList<T>>(Some(next), Some(next).ToArray())),
            () => user.Take(() => new HashSet<T>(Some(next), Comparer<T>())),
            () => user.Take(() => new Queue<T>(Some(next))),
            () => user.Take(() => new Stack<T>(Some(next))),
            () => user.Take(() => new ConcurrentQueue<T>(Some(next))),
            () => user.Take(() => new Collection<T>(Some(next))),
            () => user.Take(() => Some(next).AsReadOnly()),
            () => user.Take(() => Some(next).ToImmutableArray()),
            () => user.Take(() => Some(next).ToImmutableList()),
            () => user.Take(() => ImmutableQueue.CreateRange(Some(next))),
            () => user.Take(() => Some(next).ToImmutableHashSet(Comparer<T>())),
            () => user.Take(() => Some(next).ToFrozenSet(Comparer<T>())))();

        private void InDictionary<T>(Func<T> next) => values.Pick<Action>(
            () => Keyed(values.Text, next),
            () => Keyed(values.Text, next),
            () => Keyed(() => random.Next(-2, 3), next),
            () => Keyed(() => values.Pick(Color.None, Color.Green, (Color)9), next),
            () => Keyed(() => TimeOnly.FromDateTime(values.Time()), next),
            () => Keyed(values.Time, next),
            () => Keyed(() => GrainId.Create("a", values.Pick("b", "c")), next),
            () => user.Take(() => Pairs(() => new Cell(random.Next(2), 1), next)),
            () => user.Take(() => Pairs(() => (random.Next(2), "k"), next)),
            () => user.Take(() => Pairs(() => values.Pick<object>(1, "1", 2.5m, Color.Red), next)))();

        private void Keyed<TKey, T>(Func<TKey> key, Func<T> next) where TKey : notnull => values.Pick<Action>(
            () => user.Take(() => Pairs(key, next)),
            () => user.Take<IReadOnlyDictionary<TKey, T>>(() => Pairs(key, next)),
            () => user.Take(() => new Dictionary<TKey, T>(Pairs(key, next), Comparer<TKey>())),
            () => user.Take(() => new SortedDictionary<TKey, T>(Pairs(key, next))),
            () => user.Take(() => new SortedList<TKey, T>(Pairs(key, next))),
            () => user.Take(() => new ConcurrentDictionary<TKey, T>(Pairs(key, next))),
            () => user.Take(() => Pairs(key, next).AsReadOnly()),
            () => user.Take(() => Pairs(key, next).ToImmutableDictionary(Comparer<TKey>())),
            () => user.Take(() => Pairs(key, next).ToImmutableSortedDictionary()),
            () => user.Take(() => Pairs(key, next).ToFrozenDictionary()))();

        private Dictionary<TKey, T> Pairs<TKey, T>(Func<TKey> key, Func<T> next) where TKey : notnull =>
            Some(key).Distinct().ToDictionary(one => one, _ => next());

        private IEqualityComparer<T>? Comparer<T>() =>
            values.Pick(null, StringComparer.OrdinalIgnoreCase as IEqualityComparer<T>);
    }
}
