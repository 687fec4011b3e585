using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A state changes without its grain, which stays active because it is called.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class OutdatedGrainTests : IAsyncLifetime
{
    private readonly MovingCluster _cluster = new();

    private ISignInGrain Grain => _cluster.Grains.GetGrain<ISignInGrain>("a");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_grain_whose_state_has_expired_begins_empty()
    {
        await _cluster.DeployAsync(silo => silo.AddStateExpiry<SignIn>(TimeSpan.FromMilliseconds(1)));

        await Grain.Set("ann");

        await Wait.UntilAsync(async () => await Grain.Who() is null);
    }

    [Fact]
    public async Task A_grain_that_was_not_told_of_an_expiry_begins_empty_once_a_silo_has_left()
    {
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void LoseNotices(ISiloBuilder silo) => silo.AddStateExpiry<SignIn>(TimeSpan.FromMilliseconds(1))
            .AddOutgoingGrainCallFilter(call =>
            {
                if (call.MethodName != "DeactivateOutdated") return call.Invoke();
                lost.TrySetResult();
                return Task.CompletedTask;
            });
        await _cluster.DeployAsync(LoseNotices);
        (ISignInGrain ann, ISignInGrain unsaved) = (Grain, _cluster.Grains.GetGrain<ISignInGrain>("b"));
        await ann.Set("ann");
        await unsaved.SetUnsaved("bob");
        await lost.Task.WaitAsync(Wait.Deadline);
        await _cluster.AddSiloAsync(LoseNotices);
        Assert.Equal("ann", await ann.Who());

        await _cluster.StopLastSiloAsync();

        await Wait.UntilAsync(async () => await ann.Who() is null);
        Assert.Equal("bob", await unsaved.Who());
    }

    [Fact]
    public async Task A_grain_on_any_silo_serves_an_edit_at_once_and_a_misspelt_member_is_refused()
    {
        await _cluster.DeployAsync(_ => { });
        await Grain.Set("ann");
        await _cluster.AddSiloAsync(_ => { });
        await Wait.UntilAsync(() => Task.FromResult(
            _cluster.Silo.GetRequiredService<IClusterManifestProvider>().Current.Silos.Count == 2));

        Assert.StartsWith("OK", await _cluster.RunAsync("""state put signin a '{"User":"bob"}'"""));
        Assert.Equal("bob", await Grain.Who());
        Assert.Contains("has a member 'Usr'", await _cluster.RunAsync("""state put signin a '{"Usr":"cy"}'"""));
        Assert.StartsWith("OK", await _cluster.RunAsync("state del signin a"));
        Assert.Null(await Grain.Who());
    }

    [Fact]
    public async Task An_unexpected_failure_to_tell_a_silo_does_not_stop_later_deactivations()
    {
        int calls = 0;
        await _cluster.DeployAsync(silo => silo.AddOutgoingGrainCallFilter(call =>
            call.MethodName == "DeactivateOutdated" && Interlocked.Increment(ref calls) == 1
                ? throw new InvalidOperationException("The call fails once.")
                : call.Invoke()));
        await Grain.Set("ann");
        await _cluster.RunAsync("""state put signin a '{"User":"bob"}'""");
        Assert.Equal("ann", await Grain.Who());

        Assert.StartsWith("OK", await _cluster.RunAsync("state del signin a"));

        Assert.Null(await Grain.Who());
    }

    [GenerateSerializer]
    public sealed class SignIn
    {
        [Id(0)] public string? User { get; set; }
    }

    public interface ISignInGrain : IGrainWithStringKey
    {
        Task Set(string user);

        Task SetUnsaved(string user);

        Task<string?> Who();
    }

    public sealed class SignInGrain([PersistentState("session")] IPersistentState<SignIn> session) : Grain, ISignInGrain
    {
        public Task Set(string user)
        {
            session.State.User = user;
            return session.WriteStateAsync();
        }

        public Task SetUnsaved(string user)
        {
            session.State.User = user;
            return Task.CompletedTask;
        }

        public Task<string?> Who() => Task.FromResult(session.State.User);
    }
}
