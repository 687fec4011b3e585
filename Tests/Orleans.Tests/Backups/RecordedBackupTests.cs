using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>A history, a feed and staged reminders in a cluster that takes over the data of another.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RecordedBackupTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_history_a_feed_and_staged_reminders_continue_after_a_promotion_or_a_restore(bool isStandby)
    {
        string place = Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;
        IHost first = await _silos.StartAsync("first", options =>
        {
            (options.Backup.To, options.Backup.Continuous) = (place, isStandby);
            if (!isStandby) options.Backup.Every = TimeSpan.FromSeconds(1);
        }, silo => AddApplication(silo).AddStateHistory<Invoice>(TimeSpan.FromDays(1)).AddStateFeed<Invoice>("shop"));
        await InvoiceOf(first).Write("one", period: TimeSpan.FromDays(1));
        await InvoiceOf(first).Write("two", AlarmGrain.Period);
        await RaftTestCluster.WaitAsync("the feed has both writes", () => first.Get<InvoiceLog>().Changes.ContainsKey("two"));
        long version = first.Get<InvoiceLog>().Changes["two"];

        // The second build has neither the history nor the feed, so they must come with the data.
        if (!isStandby) await RestoreAtStartTests.WaitForBackupAsync(first);
        IHost second = await _silos.StartAsync("second",
            options => (options.Follow, options.RestoreFrom) = isStandby ? (place, null) : (default(string), place), silo => AddApplication(silo));
        if (isStandby) await second.CatchUpWithAsync(first);
        await _silos.StopAsync(first);
        if (isStandby) await second.RunAsync(["promote", "--yes"]);

        var log = second.Get<InvoiceLog>();
        await RaftTestCluster.WaitAsync("the first cluster's reminder ticks", () => log.Ticks.ContainsKey("two"));
        await InvoiceOf(second).Write("three", period: TimeSpan.FromDays(1));
        await RaftTestCluster.WaitAsync("the new reminder ticks", () => log.Ticks.ContainsKey("three"));
        await RaftTestCluster.WaitAsync("the feed has the new write", () => log.Changes.ContainsKey("three"));
        Assert.True(log.Changes["three"] > version);
        var states = second.Get<IGrainStates>();
        List<StateVersion<Invoice>> versions = await states.ListVersionsAsync<Invoice>(InvoiceOf(second).GetGrainId(), "invoice").ToListAsync();
        Assert.Equal(["three", "two", "one"], versions.Select(one => one.State!.Text));
        foreach (StateVersion<Invoice> one in versions)
            Assert.Equal(one, await states.ReadAsOfAsync<Invoice>(InvoiceOf(second).GetGrainId(), "invoice", one.WrittenAt!.Value));
    }

    private static IInvoiceGrain InvoiceOf(IHost host) => host.Get<IGrainFactory>().GetGrain<IInvoiceGrain>(0);

    private static ISiloBuilder AddApplication(ISiloBuilder silo) => silo.UseOrleansRaft()
        .AddOrleansRaftStreams("shop", options => options.Queues = 1)
        .Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = AlarmGrain.Period)
        .ConfigureServices(services => services.AddSingleton<InvoiceLog>());
}

[GenerateSerializer]
public sealed record Invoice(string Text);

public interface IInvoiceGrain : IGrainWithIntegerKey
{
    /// <summary>Stores the text, with a reminder of that name that is due at once.</summary>
    Task Write(string text, TimeSpan period);
}

public sealed class InvoiceGrain([PersistentState("invoice")] IPersistentState<Invoice> invoice) : Grain, IInvoiceGrain, IRemindable
{
    public Task Write(string text, TimeSpan period)
    {
        invoice.State = new(text);
        this.StageReminder(text, TimeSpan.Zero, period);
        return invoice.WriteStateAsync();
    }

    public Task ReceiveReminder(string reminderName, TickStatus status) =>
        Task.FromResult(ServiceProvider.GetRequiredService<InvoiceLog>().Ticks[reminderName] = true);
}

[ImplicitStreamSubscription(nameof(Invoice))]
public sealed class InvoiceFeedGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<StateChanged<Invoice>>().ResumeAsync(
        (change, _) => Task.FromResult(ServiceProvider.GetRequiredService<InvoiceLog>().Changes[change.State!.Text] = change.Version));
}

/// <summary>What the grains of one silo have received.</summary>
public sealed class InvoiceLog
{
    /// <summary>The version of each text.</summary>
    public ConcurrentDictionary<string, long> Changes { get; } = [];

    public ConcurrentDictionary<string, bool> Ticks { get; } = [];
}
