using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Orleans reads its table only every five minutes here, so only a notice can make a reminder tick or stop.</summary>
[Collection(nameof(RecordingCluster))]
public sealed class StagedReminderTests(RecordingCluster cluster)
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1), Often = TimeSpan.FromMilliseconds(50);

    [Fact]
    public async Task A_staged_reminder_ticks_when_it_is_due_although_its_silo_tells_nobody()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(SiloBuild.Faulty);
        DateTime due = DateTime.UtcNow.AddSeconds(2);
        await grain.DoAsync(own =>
        {
            own.StageReminder("now", TimeSpan.Zero, Day);
            own.StageReminder("soon", TimeSpan.FromSeconds(2), Day);
            own.StageDistant("later");
            return own.Audit.WriteStateAsync();
        });
        await grain.WaitForTicksAsync("soon");
        Assert.True(DateTime.UtcNow > due - Often);
        await grain.WaitForTicksAsync("now");
        Assert.Equal(0, grain.TicksOf("later"));
    }

    [Fact]
    public async Task A_staged_update_and_a_staged_removal_change_running_reminders()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.DoAsync(async own =>
        {
            await own.RegisterOrUpdateReminder("clock", Day, Day);
            await own.RegisterOrUpdateReminder("removed", TimeSpan.Zero, Often);
            await own.RegisterOrUpdateReminder("delayed", TimeSpan.Zero, Often);
        });
        await Task.WhenAll(grain.WaitForTicksAsync("removed"), grain.WaitForTicksAsync("delayed"));
        await grain.DoAsync(own =>
        {
            own.StageReminder("clock", TimeSpan.Zero, Often);
            own.StageReminderRemoval("removed");
            own.StageReminderRemoval("missing");
            own.StageDistant("delayed");
            return own.WriteBothAsync("a");
        });
        Assert.Equal("clock delayed", (await grain.ReadStoredAsync()).Reminders);
        var notices = KeyRange.Prefix(cluster.Silo().GetRequiredService<ReminderNotices>().Keys.Of(grain.GetGrainId()));
        await Wait.UntilAsync(async () => await cluster.Store.CountAsync(notices) == 0);

        // A tick may still be on its way.
        await grain.WaitForTicksAsync("clock", grain.TicksOf("clock") + 3);
        (int, int) before = (grain.TicksOf("removed"), grain.TicksOf("delayed"));
        await grain.WaitForTicksAsync("clock", grain.TicksOf("clock") + 5);
        Assert.Equal(before, (grain.TicksOf("removed"), grain.TicksOf("delayed")));
        await grain.DoAsync(async own => await own.UnregisterReminder((await own.GetReminder("clock"))!));
        Assert.Equal("delayed", (await grain.ReadStoredAsync()).Reminders);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_clear_stores_the_staged_reminders(bool exists) => await (await cluster.NewGrainAsync()).DoAsync(async own =>
    {
        own.StageDistant("old");
        own.Audit.State = new("a");
        await (exists ? own.Audit.WriteStateAsync() : own.Order.WriteStateAsync());
        own.StageReminderRemoval("old");
        own.StageDistant("new");
        await own.Audit.ClearStateAsync();
        Assert.Equal((null, null, "new"), await own.ReadStoredAsync());
        Assert.False(own.Audit.RecordExists);
        await own.WriteBothAsync("b");
        Assert.Equal(("b", "b", "new"), await own.ReadStoredAsync());
    });

    [Theory]
    [InlineData("repeat", "a", "pay")]
    [InlineData("change", null, "")]
    [InlineData("stage again", "b", "pay")]
    [InlineData("read", "b", "")]
    public async Task After_a_failed_write_a_reminder_is_stored_only_with_its_change(string next, string? stored, string reminders) =>
        await (await cluster.NewGrainAsync(SiloBuild.Faulty)).DoAsync(async own =>
        {
            own.StageDistant("pay");
            RecordingCluster.AroundCommit.Value = (() => throw new UnavailableException("The test has cut the connection."), null);
            await Assert.ThrowsAnyAsync<Exception>(() => own.WriteBothAsync("a"));
            RecordingCluster.AroundCommit.Value = default;
            if (next == "read") await own.Order.ReadStateAsync();
            if (next == "stage again") own.StageDistant("pay");
            if (stored is not null) await own.WriteBothAsync(stored);
            else Assert.Contains("'pay'", (await Assert.ThrowsAsync<InconsistentStateException>(() => own.WriteBothAsync("b"))).Message);
            Assert.Equal((stored, stored, reminders), await own.ReadStoredAsync());
        });

    [Fact]
    public async Task Times_that_Orleans_would_refuse_stage_nothing() => await (await cluster.NewGrainAsync()).DoAsync(async own =>
    {
        Assert.ThrowsAny<ArgumentException>(() => own.StageReminder("pay", -Day, Day));
        Assert.ThrowsAny<ArgumentException>(() => own.StageReminder("pay", TimeSpan.MaxValue, Day));
        Assert.ThrowsAny<ArgumentException>(() => own.StageReminder("pay", Day, Often / 2));
        await own.WriteBothAsync("a");
        Assert.Equal(("a", "a", ""), await own.ReadStoredAsync());
    });
}
