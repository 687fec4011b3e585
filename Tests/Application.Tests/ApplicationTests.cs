using Orleans.Raft.Testing;

namespace Orleans.Raft.Application.Tests;

public sealed class ApplicationTests : IAsyncLifetime
{
    /// <summary>Each further application is the best of so many seeds.</summary>
    private const int Candidates = 1000;

    private const int MaxFurtherApplications = 200;

    private readonly Swarm _swarm = new();

    public Task InitializeAsync() => _swarm.StartAsync();

    public async Task DisposeAsync() => await _swarm.DisposeAsync();

    [Fact]
    public Task A_quick_share_of_the_applications_agrees_with_the_model() =>
        _swarm.RunAsync(Environment.GetEnvironmentVariable("APPLICATION") is { } chosen
            ? [Application.Parse(chosen)]
            : Draw(Effort.Seed, 12).Select(application => application.Without(Feature.Restarts)));

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task Every_pair_of_features_meets_and_all_applications_agree_with_the_model()
    {
        int count = Environment.GetEnvironmentVariable("APPLICATION_SEEDS") is { } text
            ? int.Parse(text)
            : Effort.Of(48, thorough: 1000);
        await _swarm.RunAsync(Draw(Effort.Seed, count));

        // The slow features are rare, so chance alone would need thousands of seeds.
        for (int further = 0; further < MaxFurtherApplications && _swarm.Pairs.Unmet is not []; further++)
        {
            IEnumerable<Application> candidates = Draw(Effort.Seed + count + (further * Candidates), Candidates);
            await _swarm.RunAsync([_swarm.Pairs.PickBest(candidates.Where(Swarm.IsApart))]);
            Console.WriteLine($"After {count + further + 1} applications, {_swarm.Pairs.Unmet.Length} pairs are left.");
        }
        Assert.Empty(_swarm.Pairs.Unmet);
    }

    private static IEnumerable<Application> Draw(int firstSeed, int count) =>
        Enumerable.Range(firstSeed, count).Select(Application.Draw);
}
