namespace Orleans.Raft.Providers.Tests.Shapes;

/// <summary>A class whose identity counts. The forms of classes below differ in how their members are set.</summary>
public interface IShape;

public enum Color : byte
{
    None,
    Red,
    Green,
}

[Flags]
public enum Wide : ulong
{
    None = 0,
    Low = 1,
    High = 1UL << 63,
}

[GenerateSerializer]
public sealed class Box<T> : IShape
{
    [Id(0)] public T? Value { get; set; }

    [Id(1)] public int Number { get; set; } = 7;
}

[GenerateSerializer]
public sealed class Twins<T>(T first, T second) : IShape
{
    [Id(0)] public T First { get; } = first;

    [Id(1)] public T Second { get; } = second;
}

[GenerateSerializer]
public sealed record Positional<T>(T Value, string? Note) : IShape;

[GenerateSerializer]
public readonly record struct Small<T>(T Value);

[GenerateSerializer]
public sealed class Hidden<T> : IShape
{
    [Id(0)] private T? _value;

    public T? Shown => _value;

    public Hidden<T> With(T value)
    {
        _value = value;
        return this;
    }
}

/// <summary>Json.NET cannot choose between the constructors.</summary>
[GenerateSerializer]
public sealed class TwoWays<T> : IShape
{
    public TwoWays(T value, int number) => (Value, Number) = (value, number);

    public TwoWays(int number) => Number = number;

    [Id(0)] public T? Value { get; private set; }

    [Id(1)] public int Number { get; init; }
}

/// <summary>The parameter's type leaves the class to Json.NET, so it gets a binary copy if that loses the tag's type.
/// </summary>
[GenerateSerializer]
public sealed class Widened(long count) : IShape
{
    [Id(0)] public int Count { get; set; } = (int)count;

    [Id(1)] public object? Tag { get; set; }
}

/// <summary>Json.NET cannot pass the member to the constructor.</summary>
[GenerateSerializer]
public sealed class Unreadable(Uri? count) : IShape
{
    [Id(0)] public int Count { get; set; } = count?.Port ?? 5;
}

[GenerateSerializer]
public class Base : IShape
{
    [Id(0)] public long Inherited { get; set; }
}

[GenerateSerializer]
public sealed class Derived<T> : Base
{
    [Id(0)] public T? Value { get; set; }
}

[GenerateSerializer]
public sealed record Cell(int X, int Y);

[GenerateSerializer]
public sealed class Node : IShape
{
    [Id(0)] public List<Node>? Children { get; set; }

    [Id(1)] public Node? Next { get; set; }
}

[GenerateSerializer]
public sealed record Ring(List<Ring> Others) : IShape;
