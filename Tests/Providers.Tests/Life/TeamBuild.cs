using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.Providers.Tests;

internal enum Expiry
{
    None,
    AfterADay,

    /// <summary>A customer that has left goes at once.</summary>
    WhenLeft,
}

/// <summary>One build of the team's application.</summary>
/// <param name="IsRenamed">Whether it has <see cref="Buyer"/> in place of <see cref="Customer"/>.</param>
internal sealed record TeamBuild(bool IsRenamed, bool HasEmailIndex, bool HasTeamIndex, Expiry Expiry)
{
    /// <summary>Whether it has the class <see cref="Voucher"/>, with an index and a rule of expiry.</summary>
    public bool HasVouchers { get; init; }

    /// <summary>How long the customers' history keeps a version; zero if the build has none.</summary>
    public int HistoryDays { get; init; }

    /// <summary>Whether it has the feed, and its subscriber.</summary>
    public bool HasFeed { get; init; }

    /// <summary>Whether it has a second unique index, which can replace that of the emails.</summary>
    public bool HasLowerIndex { get; init; }

    /// <summary>The names of the customers' indexes.</summary>
    public string[] ListIndexes() => [.. new[]
    {
        HasEmailIndex ? "email" : null, HasLowerIndex ? "lower" : null, HasTeamIndex ? "team" : null,
    }.OfType<string>()];

    /// <summary>Changes one or two things.</summary>
    public TeamBuild Next(Random random) => Change(random).Change(random) is var next && next != this ? next : Change(random);

    public void Configure(ISiloBuilder silo)
    {
        silo.Services.AddSingleton(this).AddSingleton<TypeResolver>(
            new Without([IsRenamed ? typeof(Customer) : typeof(Buyer), HasVouchers ? null : typeof(Voucher)]));
        silo.AddOrleansRaftStreams(SharedCluster.Streams, SharedCluster.Quick);
        SharedCluster.LackGrain<CustomerFeedGrain>(silo, !HasFeed);
        if (HasVouchers)
            silo.AddStateIndex<Voucher>("amount", voucher => voucher.Amount).AddStateExpiry<Voucher>(TimeSpan.FromDays(1));
        if (IsRenamed) AddRules<Buyer>(silo);
        else AddRules<Customer>(silo);
    }

    private TeamBuild Change(Random random) => random.Next(8) switch
    {
        0 => this with { IsRenamed = !IsRenamed },
        1 => this with { HasEmailIndex = !HasEmailIndex },
        2 => this with { HasTeamIndex = !HasTeamIndex },
        3 => this with { HasVouchers = !HasVouchers },
        4 => this with { HistoryDays = (HistoryDays + random.Next(1, 3)) % 3 },
        5 => this with { HasFeed = !HasFeed },
        6 => this with { HasLowerIndex = !HasLowerIndex },
        _ => this with { Expiry = (Expiry)(((int)Expiry + random.Next(1, 3)) % 3) },
    };

    private void AddRules<T>(ISiloBuilder silo) where T : ICustomerState
    {
        if (HasEmailIndex) silo.AddStateIndex<T>("email", state => state.Get().Email, unique: true);
        if (HasLowerIndex) silo.AddStateIndex<T>("lower", state => state.Get().Email.ToLowerInvariant(), unique: true);
        if (HasTeamIndex) silo.AddStateIndex<T>("team", state => state.Get().Team);
        if (HistoryDays > 0) silo.AddStateHistory<T>(TimeSpan.FromDays(HistoryDays));
        if (HasFeed) silo.AddStateFeed<T>(SharedCluster.Streams, CustomerFeedGrain.Namespace);
        if (Expiry == Expiry.AfterADay) silo.AddStateExpiry<T>(TimeSpan.FromDays(1));
        if (Expiry == Expiry.WhenLeft) silo.AddStateExpiry<T>(state => state.Get().HasLeft ? TimeSpan.Zero : null);
    }

    /// <summary>Hides the classes that this build would not have.</summary>
    private sealed class Without(Type?[] hidden) : TypeResolver
    {
        private readonly CachedTypeResolver _all = new();

        public override Type ResolveType(string name) =>
            TryResolveType(name, out Type type) ? type : throw new TypeLoadException($"There is no type '{name}'.");

        public override bool TryResolveType(string name, out Type type) =>
            _all.TryResolveType(name, out type!) && !hidden.Contains(type);
    }
}
