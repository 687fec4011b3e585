using System.Collections.Immutable;
using System.ComponentModel;
using System.Net;
using Orleans.Raft.Orleans.Tests;

namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed class Subscriber
{
    public static readonly List<string> UsualRoles = ["member"];

    [Id(0)] public bool Active { get; set; } = true;

    [Id(1)] public int Credits { get; set; } = 100;

    [Id(2)] public string? Plan { get; set; } = "trial";

    [Id(3)] public List<string> Roles { get; set; } = UsualRoles;

    [Id(4)] public IPAddress? Address { get; set; } = IPAddress.Parse("192.0.2.1");

    [Id(5)] public TimeSpan Period { get; set; } = TimeSpan.FromDays(1);

    [Id(6)] public int? Limit { get; set; } = 5;

    [Id(7), DefaultValue(3)] public int Tries { get; set; } = 1;

    [Id(8)] public Balance Balance { get; set; } = new() { Amount = 9 };

    public static Subscriber Emptied() => new()
    {
        Active = false,
        Credits = 0,
        Plan = null,
        Roles = ["banned"],
        Address = null,
        Period = TimeSpan.Zero,
        Limit = null,
        Tries = 3,
        Balance = new(),
    };
}

[GenerateSerializer]
public sealed record Price(int Cents)
{
    public static readonly Price Usual = new(5);
}

[GenerateSerializer]
public sealed class Cart
{
    [Id(0)] private readonly List<string> _notes = ["first"];
    [Id(1)] private int _secret = 1;

    [Id(2)] public int Credits { get; private set; } = 100;

    [Id(3)] public Guid Id { get; } = Guid.NewGuid();

    [Id(4)] public List<string> Items { get; } = ["a"];

    [Id(5)] public HashSet<string> Tags { get; } = ["x"];

    [Id(6)] public Price Total { get; private set; } = Price.Usual;

    [Id(7)] public IPAddress? Address { get; private set; }

    public IReadOnlyList<string> Notes => _notes;

    public int Secret => _secret;

    public void Change()
    {
        (Credits, _secret, Total, Items[0], _notes[0]) = (0, 7, new Price(3), "b", "second");
        Address = IPAddress.Parse("192.0.2.2");
        Tags.SymmetricExceptWith(["x", "y"]);
    }
}

[GenerateSerializer]
public sealed class Shelf
{
    [Id(0)] public Stack<int> Stack { get; set; } = [];

    [Id(1)] public ImmutableStack<int> Frozen { get; set; } = [];

    [Id(2)] public Dictionary<string, int> Counts { get; set; } = new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 };
}

[GenerateSerializer]
public sealed record Order(List<string> Lines, IPAddress? Address)
{
    [Id(0)] public int Priority { get; init; } = 5;

    [Id(1)] public List<string> Labels { get; init; } = ["new"];

    [Id(2)] public Dictionary<string, int> Counts { get; init; } = new(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 };

    public List<string> SameLines => Lines;
}

[GenerateSerializer, Alias("Shop.Moved")]
public sealed class MovedState
{
    [Id(0)] public int Amount { get; set; }
}
