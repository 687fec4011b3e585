using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Coordination;

/// <summary>Shows what happens to a lock, a leadership and a presence when their holder, Ann, dies.</summary>
public static class Demonstration
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Short = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    public static async Task RunAsync(IKeyValueStore store, TextWriter output)
    {
        await LockAsync(store, output);
        await ElectAsync(store, output);
        await MeetAsync(store, output);
    }

    private static async Task LockAsync(IKeyValueStore store, TextWriter output)
    {
        var ann = new StoreLock(store, "sample/lock", "Ann", Short);
        var ben = new StoreLock(store, "sample/lock", "Ben", Long);
        long first = await ann.TakeAsync();
        await output.WriteLineAsync($"Ann has the lock, with token {first}, and dies.");
        long second = await ben.TakeAsync();
        await output.WriteLineAsync($"Ben has the lock, with token {second}.");
        await output.WriteLineAsync($"A late write of Ann is applied: {await ann.WriteAsync(first, "sample/file", "Ann's")}");
        await output.WriteLineAsync($"A write of Ben is applied: {await ben.WriteAsync(second, "sample/file", "Ben's")}");
        await ben.ReleaseAsync(second);
    }

    private static async Task ElectAsync(IKeyValueStore store, TextWriter output)
    {
        var ann = new Election(store, "sample/leader", "Ann", Short);
        var ben = new Election(store, "sample/leader", "Ben", Long);
        while (!await ann.CampaignAsync()) await Task.Delay(Pause);
        await output.WriteLineAsync("Ann leads, and dies.");
        while (!await ben.CampaignAsync()) await Task.Delay(Pause);
        await output.WriteLineAsync($"Ben leads: {ben.IsLeader}. Ann leads: {ann.IsLeader}.");
        await store.DeleteAsync("sample/leader");
    }

    private static async Task MeetAsync(IKeyValueStore store, TextWriter output)
    {
        var room = new Presence(store, "sample/room");
        await room.EnterAsync("Ann", Long);
        await room.EnterAsync("Ben", Long);
        await output.WriteLineAsync($"In the room: {string.Join(", ", await room.GetMembersAsync())}. Ann dies.");
        await room.EnterAsync("Ann", Short);
        while ((await room.GetMembersAsync()).Contains("Ann")) await Task.Delay(Pause);
        await output.WriteLineAsync($"In the room: {string.Join(", ", await room.GetMembersAsync())}.");
        await room.LeaveAsync("Ben");
    }
}
