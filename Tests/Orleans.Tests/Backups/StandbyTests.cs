using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Applications with <c>Follow</c>, and the commands <c>promote</c> and <c>demote</c>.</summary>
public sealed class StandbyTests : IAsyncLifetime
{
    /// <summary>A call repeats a refused request until its deadline, and names the reason if a refusal has arrived by then.</summary>
    private static readonly KvClientOptions s_impatient = new() { Timeout = TimeSpan.FromMilliseconds(300) };

    private readonly ApplicationSilos _silos = new();

    private string Place => Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_standby_runs_no_application_and_cannot_be_promoted_before_its_first_load()
    {
        IHost standby = await _silos.StartStandbyAsync("standby", Place);
        Assert.Contains("has not loaded its first backup", await standby.RunAsync(["promote", "--yes"], exitCode: 1));
        await standby.WaitForStatusAsync("state=loading");
        Assert.Equal(HealthStatus.Degraded, (await standby.BackupHealthAsync()).Status);

        IHost first = await _silos.StartShippingAsync("first", Place);
        await first.Alarm().Arm("one");
        await RaftTestCluster.WaitAsync("the reminder fires", () => first.Get<AlarmBell>().HasRung);
        await standby.CatchUpWithAsync(first);
        await standby.ReachAsync(HealthStatus.Healthy);

        Assert.Contains("this standby holds the store as of", (await standby.BackupHealthAsync()).Description);
        await standby.WaitForStatusAsync(@"standby follows=\S*backups\S* state=following moment=\S+Z behind_seconds=\d+");
        await AssertClosedAsync(standby, "is a standby");
        Assert.Contains("Nothing was changed", await standby.RunAsync(["promote"]));
        Assert.Contains("is not a standby", await first.RunAsync(["promote", "--yes"], exitCode: 1));
        await standby.CatchUpWithAsync(first);
        Assert.Equal((false, false), (standby.Get<AlarmBell>().HasRung, standby.Get<AlarmBell>().HasStarted));
    }

    [Fact]
    public async Task A_planned_switch_loses_nothing_and_states_and_reminders_work_after_it()
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        await first.Alarm().Arm("one");
        IHost standby = await _silos.StartStandbyAsync("standby", Place);
        await standby.CatchUpWithAsync(first);
        await _silos.StopAsync(standby);
        await first.Alarm(1).Arm("two");
        standby = await _silos.StartStandbyAsync("standby", Place);
        await first.Store().PutAsync("count", "0");
        long version = (await first.Store().ReadAsync("count"))!.Version;

        using var demoted = new CancellationTokenSource();
        IHost tool = await ConnectAsync(first, RaftTestCluster.Patient);
        Task<int> counting = CountAsync((await ConnectAsync(first, s_impatient)).Store(), demoted.Token);
        Assert.Contains("has all its writes", await tool.RunAsync(["demote", "--yes"]));
        await tool.WaitForStatusAsync("retired state=demoted");
        await demoted.CancelAsync();
        int acknowledged = await counting;
        Assert.Contains("No write was lost", await standby.RunAsync(["promote", "--yes"]));

        await RaftTestCluster.WaitAsync("the reminder fires", () => standby.Get<AlarmBell>().HasRung);
        Assert.True(standby.Get<AlarmBell>().HasStarted);
        Assert.InRange(int.Parse((await standby.Store().ReadAsync("count"))!.Text, CultureInfo.InvariantCulture), acknowledged, acknowledged + 1);
        Assert.Equal(("one", "two"), (await standby.Alarm().Read(), await standby.Alarm(1).Read()));
        await standby.Alarm().Arm("three");
        await standby.Store().PutAsync("count", "new");
        Assert.True((await standby.Store().ReadAsync("count"))!.Version > version + acknowledged);

        // The setting stays, and has no effect any more.
        await _silos.StopAsync(standby);
        standby = await _silos.StartStandbyAsync("standby", Place);
        Assert.Equal("three", await standby.Alarm().Read());
        Assert.DoesNotContain("standby follows", await standby.RunAsync(["backups"]));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task An_idle_cluster_notices_the_promotion_of_its_standby_and_comes_back_only_as_a_new_standby()
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        await first.Store().PutAsync("a", "1");
        // This activation could answer from its memory.
        await first.Alarm().Read();
        IHost standby = await _silos.StartStandbyAsync("standby", Place, shipsTo: Place);
        await standby.CatchUpWithAsync(first);

        Assert.Contains("Stop the first cluster", await standby.RunAsync(["promote", "--yes"]));
        await RaftTestCluster.WaitAsync("the first cluster closes", () => first.Get<OrleansRaftHealth>().WhyNotReady is not null);
        await AssertClosedAsync(first, "a standby was promoted");
        await _silos.StopAsync(first);
        first = await _silos.StartShippingAsync("first", Place);
        await AssertClosedAsync(first, "a standby was promoted");
        IHost tool = await ConnectAsync(first, RaftTestCluster.Patient);
        await tool.WaitForStatusAsync("retired state=replaced");
        await _silos.StopAsync(tool);
        Assert.False(first.Get<AlarmBell>().HasStarted);
        await _silos.StopAsync(first);
        Assert.Contains("begin with empty data directories",
            (await Assert.ThrowsAnyAsync<Exception>(() => _silos.StartStandbyAsync("first", Place))).Message);

        IHost again = await _silos.StartStandbyAsync("again", Place);
        await standby.Store().PutAsync("b", "2");
        await again.CatchUpWithAsync(standby);
        await again.RunAsync(["promote", "--yes"]);
        await RaftTestCluster.WaitAsync("the application starts", () => again.Get<AlarmBell>().HasStarted);
        Assert.Equal(("1", "2"), ((await again.Store().ReadAsync("a"))?.Text, (await again.Store().ReadAsync("b"))?.Text));
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_cluster_that_was_down_during_the_promotion_does_not_serve_again(bool isStillContinuous)
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        IHost standby = await _silos.StartStandbyAsync("standby", Place);
        await standby.CatchUpWithAsync(first);
        await _silos.StopAsync(first);
        await standby.RunAsync(["promote", "--yes"]);

        first = await _silos.StartShippingAsync("first", Place, isStillContinuous);
        Assert.False(first.Get<AlarmBell>().HasStarted);
        await AssertClosedAsync(first, "a standby was promoted");
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_silo_without_continuous_backups_closes_when_another_retires_the_store(bool hasDestination)
    {
        IHost silo = await _silos.StartShippingAsync("first", hasDestination ? Place : null, isContinuous: false);
        // This activation could answer from its memory.
        await silo.Alarm().Read();
        await BackupRecords.Retirement.WriteAsync(silo.Store(), new RetirementRecord(IsReplaced: true), default);
        // A slow flush also makes a silo unready for a moment.
        await RaftTestCluster.WaitAsync("the silo closes",
            () => silo.Get<OrleansRaftHealth>().WhyNotReady?.Contains("a standby was promoted", StringComparison.Ordinal) == true);
        await AssertClosedAsync(silo, "a standby was promoted");
        HealthReport health = await silo.Get<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Unhealthy, health.Entries["orleans-raft-ready"].Status);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task After_a_promotion_the_startup_tasks_of_a_stage_run_side_by_side_and_can_register_reminders()
    {
        var second = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IHost standby = await _silos.StartAsync("standby", options => options.Follow = Place, silo =>
            ContinuousSilos.AddApplication(silo.AddStartupTask(async (services, _) =>
            {
                await second.Task;
                await services.GetRequiredService<IGrainFactory>().GetGrain<IAlarmGrain>(0).Arm("nightly");
            }).AddStartupTask((_, _) => Task.FromResult(second.TrySetResult()))));
        await standby.CatchUpWithAsync(await _silos.StartShippingAsync("first", Place));

        await standby.RunAsync(["promote", "--yes"]);

        await RaftTestCluster.WaitAsync("the reminder fires", () => standby.Get<AlarmBell>().HasRung);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_standby_does_not_start_if_it_cannot_find_a_step_that_it_must_hold_back()
    {
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _silos.StartAsync("standby", options => options.Follow = Place,
            silo => silo.UseOrleansRaft().Services.AddSingleton<Streams.IQueueAdapterFactory>(_ => null!)));
        Assert.Contains("has no step 'PersistentStreamProvider'", refusal.Message);

        // Only a standby depends on the names.
        await _silos.StartAsync("first", options => options.Backup.To = Place,
            silo => silo.UseOrleansRaft().Services.AddSingleton<Streams.IQueueAdapterFactory>(_ => null!));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task After_a_promotion_clients_wait_for_the_stages_that_precede_the_gateway()
    {
        var mayStart = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IHost standby = await _silos.StartAsync("standby", options => options.Follow = Place, silo =>
            ContinuousSilos.AddApplication(silo.AddStartupTask(async (services, token) =>
            {
                await mayStart.Task.WaitAsync(token);
                await services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(0).Type("started");
            }, ServiceLifecycleStage.ApplicationServices)));
        await standby.CatchUpWithAsync(await _silos.StartShippingAsync("first", Place));
        IHost tool = await ConnectAsync(standby, RaftTestCluster.Patient), client = await ConnectAsync(standby, s_impatient);
        Assert.Contains("is not called: this cluster is a standby", (await Assert.ThrowsAsync<UnavailableException>(tool.Alarm().Read)).Message);

        Task<string> promotion = tool.RunAsync(["promote", "--yes"]);
        await RaftTestCluster.WaitAsync("the start resumes", () => standby.Get<ServingDriver>().State.Phase == ServingPhase.CheckingProviders);
        Task<string> early = tool.Draft().Type("");
        await Assert.ThrowsAsync<UnavailableException>(() => client.Store().ReadAsync("a"));
        mayStart.SetResult();

        Assert.Equal("started", await early);
        Assert.Contains("It serves the store", await promotion);
    }

    [Fact]
    public async Task After_a_promotion_grain_calls_and_readiness_wait_for_every_step_of_the_application()
    {
        var steps = new ApplicationSteps();
        IHost standby = await _silos.StartAsync("standby", options => options.Follow = Place, silo =>
        {
            ContinuousSilos.AddApplication(silo);
            silo.AddGrainService<TypistService>().Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(steps.In);
        });
        await standby.CatchUpWithAsync(await _silos.StartShippingAsync("first", Place));
        IHost client = await ConnectAsync(standby, RaftTestCluster.Patient), tool = await ConnectAsync(standby, RaftTestCluster.Patient);
        Assert.Equal(["before grains"], steps.Begun);
        Assert.Null(standby.Get<OrleansRaftHealth>().WhyNotReady);

        await tool.RunAsync(["promote", "--yes"]);
        await RaftTestCluster.WaitAsync("the last step begins", () => steps.Begun.Contains("last"));
        Task<string> inside = standby.Draft().Type(""), outside = client.Draft().Type("");
        ITypistService typist = new Typists(standby.Services).Of(standby.Get<ILocalSiloDetails>().SiloAddress);
        await typist.BeginRead();
        // The client's held call does not block its connection.
        await client.Store().PutAsync("a", "1");
        Assert.Equal("the promoted cluster starts", standby.Get<OrleansRaftHealth>().WhyNotReady);
        steps.MayEnd.SetResult();

        Assert.Equal(("started", "started", "started"), (await inside, await outside, await typist.EndRead()));
        Assert.Equal(["before grains", "notice", "callback", "observer", "last"], steps.Begun);
        await RaftTestCluster.WaitAsync("the silo is ready", () => standby.Get<OrleansRaftHealth>().WhyNotReady is null);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_promoted_silo_holds_its_grain_calls_until_the_other_silos_have_started_too()
    {
        int[] seeds = ReservedPorts.Next(2);
        ApplicationSteps[] steps = [new(), new()];
        IHost[] standby = await Task.WhenAll(seeds.Select((port, index) => _silos.StartAsync($"standby-{index}",
            options => (options.Name, options.SeedPort, options.Seeds, options.Follow) = ($"standby-{index}", port, ReservedPorts.AsSeeds(seeds), Place),
            silo => silo.UseOrleansRaft().Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(steps[index].In))));
        await standby[0].CatchUpWithAsync(await _silos.StartShippingAsync("first", Place));
        await (await ConnectAsync(standby[0], RaftTestCluster.Patient)).RunAsync(["promote", "--yes"]);

        steps[0].MayEnd.SetResult();
        await RaftTestCluster.WaitAsync("one silo has run its steps", () => !standby[0].Get<Server.ServingHost>().OwesSteps);
        Task<string> early = standby[0].Draft().Type("");
        await standby[0].Store().PutAsync("a", "1");
        steps[1].MayEnd.SetResult();
        Assert.Equal("startedstarted", await early);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_promoted_silo_that_restarts_runs_its_early_steps_before_it_can_get_grains()
    {
        IHost standby = await _silos.StartStandbyAsync("standby", Place);
        await standby.CatchUpWithAsync(await _silos.StartShippingAsync("first", Place));
        await standby.RunAsync(["promote", "--yes"]);
        await _silos.StopAsync(standby);

        standby = await _silos.StartAsync("standby", options => options.Follow = Place, silo => silo.UseOrleansRaft().Services
            .AddSingleton<EarlyStep>().AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => services.GetRequiredService<EarlyStep>()));
        Assert.Equal(SiloStatus.Joining, standby.Get<EarlyStep>().Status);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task An_event_that_a_startup_task_causes_is_stored_without_the_pass_of_the_start()
    {
        IHost silo = await _silos.StartAsync("first", parts: silo => silo.UseOrleansRaft().AddOrleansRaftStreams("shop", options => options.Queues = 1));
        var publisher = silo.Services.GetRequiredKeyedService<Raft.Streaming.Publisher>("shop");
        Assert.Equal(ContextOf("tenant"), ContextOf("tenant", Extensions.StartPass.Key));
        Assert.NotEmpty(ContextOf("tenant"));

        byte[] ContextOf(params string[] keys) =>
            [.. publisher.Serialize<int>(StreamId.Create("sales", "a"), [1], keys.ToDictionary(key => key, object (_) => true)).Context];
    }

    private Task<IHost> ConnectAsync(IHost silo, KvClientOptions calls) =>
        _silos.ConnectAsync(calls, silo.Get<IOptions<OrleansRaftSiloOptions>>().Value.SeedPort!.Value);

    private async Task AssertClosedAsync(IHost silo, string reason)
    {
        IHost client = await ConnectAsync(silo, s_impatient);
        foreach (Func<Task> call in new Func<Task>[] { () => client.Store().ReadAsync("a"), () => client.Store().PutAsync("a", "2") })
        {
            await RaftTestCluster.WaitAsync($"a call fails, because {reason}",
                async () => (await Assert.ThrowsAnyAsync<KeyValueException>(call)).Message.Contains(reason, StringComparison.Ordinal));
        }
        await _silos.StopAsync(client);
        Assert.Contains(reason, (await Assert.ThrowsAnyAsync<Exception>(silo.Alarm().Read)).Message);
    }

    /// <returns>The last number whose write was acknowledged.</returns>
    private static async Task<int> CountAsync(IKeyValueStore store, CancellationToken token)
    {
        int count = 0;
        while (!token.IsCancellationRequested)
        {
            if (await Record.ExceptionAsync(() => store.PutAsync("count", $"{count + 1}", cancellationToken: CancellationToken.None)) is null) count++;
        }
        return count;
    }

    private sealed class EarlyStep(ISiloStatusOracle silo) : ILifecycleParticipant<ISiloLifecycle>
    {
        public SiloStatus Status { get; private set; }

        public void Participate(ISiloLifecycle lifecycle) =>
            lifecycle.Subscribe("cache", ServiceLifecycleStage.ApplicationServices, _ => Task.FromResult(Status = silo.CurrentStatus));
    }

    /// <summary>Joins the lifecycle in every way but as a startup task.</summary>
    private sealed class ApplicationSteps : ILifecycleParticipant<ISiloLifecycle>, ILifecycleObserver
    {
        private IServiceProvider _services = null!;

        public ConcurrentQueue<string> Begun { get; } = new();

        public TaskCompletionSource MayEnd { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ApplicationSteps In(IServiceProvider services)
        {
            _services = services;
            return this;
        }

        public void Participate(ISiloLifecycle lifecycle)
        {
            lifecycle.Subscribe("keys", ServiceLifecycleStage.ApplicationServices, _ => BeginAsync("before grains"));
            lifecycle.Subscribe("cache", ServiceLifecycleStage.Active + 1, _ => BeginAsync("callback"), OnStop);
            lifecycle.Subscribe(ServiceLifecycleStage.Active + 2, this);
            _services.GetRequiredService<IServiceLifecycle>().Started.Register((_, _) => BeginAsync("notice"));
            lifecycle.Subscribe("rates", ServiceLifecycleStage.Last, async token =>
            {
                await BeginAsync("last");
                await MayEnd.Task.WaitAsync(token);
                await _services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(0).Type("started");
            });
        }

        public Task OnStart(CancellationToken cancellationToken = default) => BeginAsync("observer");

        public Task OnStop(CancellationToken cancellationToken = default) => Task.CompletedTask;

        private Task BeginAsync(string step)
        {
            Begun.Enqueue(step);
            return Task.CompletedTask;
        }
    }
}
