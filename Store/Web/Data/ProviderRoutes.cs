using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Shows what the other providers keep: reminders, streams, staged calls and locks.</summary>
internal sealed class ProviderRoutes(Backend backend, StateNames names)
{
    /// <summary>The dashboard asks again and again, so it must not read a large backlog whole.</summary>
    private const int MaxCountedCalls = 10_000;

    public Route[] All =>
    [
        Route.Get("/v1/reminders", "Lists reminders, in no useful order.", RemindersAsync, Parameter.Limit,
            Parameter.After),
        Route.Get("/v1/streams", "Lists the queues of streams, with their lag.", QueuesAsync),
        Route.Get("/v1/dead-letters", "Lists the first events that subscribers have kept refusing.", DeadLettersAsync,
            Parameter.Limit, new("provider", "The stream provider's name.")),
        Route.Get("/v1/calls", "Lists the grains for which staged calls wait, among the first 10,000 such calls.",
            CallsAsync, Parameter.Limit),
        Route.Get("/v1/dead-calls", "Lists the first staged calls that their targets have refused.", DeadCallsAsync,
            Parameter.Limit),
        Route.Get("/v1/locks", "Lists the locks that are held.", call => HeldAsync(call, "locks"),
            Parameter.Limit, Parameter.After),
        Route.Get("/v1/leaders", "Lists the elections that have a leader.", call => HeldAsync(call, "leaders"),
            Parameter.Limit, Parameter.After),
        Route.Get("/v1/moves", "Lists the migrations from other providers, each with its last copy's report.", MovesAsync),
    ];

    private static string PartOf(KeyValueEntry row, int position) =>
        StateRow.NameOf(ProviderKeys.Describe(row.Key).Split('/').ElementAtOrDefault(position) ?? "");

    private IAsyncEnumerable<KeyValueEntry> ScanAsync(Call call, string folder) => backend.Store.ScanAsync(
        KeyRange.Prefix(ProviderKeys.Prefix(folder)), call.After, new ScanOptions(Limit: call.Limit + 1), call.Token);

    private Task<Paged<Reminder>> RemindersAsync(Call call) =>
        call.PageAsync(ScanAsync(call, "reminders").Select(async (row, token) =>
    {
        var stored = ReminderRow.Decode(row.Key, row.Value);
        return (row.Key, row.Value.Length, new Reminder(stored.Name, PartOf(row, 2),
            DateTime.SpecifyKind(stored.DueAfter(DateTime.UtcNow), DateTimeKind.Utc), stored.Period.TotalSeconds,
            Wire.Text(stored.GrainType), Wire.Base64(stored.GrainType), Wire.Text(stored.GrainKey),
            Wire.Base64(stored.GrainKey), await names.FindAppKeyAsync(stored.GrainType, stored.GrainKey, token)));
    }));

    private async Task<Paged<StreamQueue>> QueuesAsync(Call call) =>
        new(await new StreamInspector(backend.Store).GetQueuesAsync(call.Token).Select(queue => new StreamQueue(
            queue.Service, queue.Provider, queue.Queue, queue.Silo, queue.Lag.TotalSeconds, queue.RowsBehind,
            queue.RetainedBytes, queue.DeadLetters, queue.Losses)).ToListAsync(call.Token));

    private async Task<Paged<DeadLetter>> DeadLettersAsync(Call call) => new(await new StreamInspector(backend.Store)
        .GetDeadLettersAsync(call.Text("provider"), call.Token).Take(call.Limit).ToListAsync(call.Token));

    private async Task<Paged<WaitingCalls>> CallsAsync(Call call)
    {
        CallBacklog[] backlogs = await new CallInspector(backend.Store).ListBacklogsAsync(MaxCountedCalls, call.Token);
        return new(backlogs.Take(call.Limit).Select(backlog => new WaitingCalls(backlog.Service,
            $"{backlog.Oldest.Target}", backlog.Count, backlog.Oldest.StagedAt, backlog.Oldest.Body.Method)).ToList());
    }

    private async Task<Paged<RefusedCall>> DeadCallsAsync(Call call) => new(await new CallInspector(backend.Store)
        .ListDeadAsync(call.Token).Take(call.Limit)
        .Select(one => new RefusedCall(one.Service, one.Letter.Id, one.Letter.RefusedAt,
            one.Letter.Call.Body.Method, $"{one.Letter.Call.Sender}", $"{one.Letter.Call.Target}",
            $"{one.Letter.Failure}"))
        .ToListAsync(call.Token));

    private static async Task<Paged<StorageMove>> MovesAsync(Call call) =>
        new(await new ClusterOperations(call, call.Token).ListMovesAsync().Select(move => new StorageMove(
            StateRow.NameOf(move.Keys.Provider), StateRow.NameOf(move.Keys.Service), move.Stage,
            move.Account?.Phase ?? "none",
            [.. (move.Account?.Counts ?? []).Select(count => new MoveCount(count.Name, count.Count))],
            move.Account?.Problems ?? [], move.Account?.At)).ToListAsync(call.Token));

    private Task<Paged<Held>> HeldAsync(Call call, string folder) =>
        call.PageAsync(ScanAsync(call, folder).Select(row =>
        (row.Key, row.Value.Length,
            new Held(PartOf(row, 2), PartOf(row, 3), LockClaim.HolderOf(new VersionedValue(row.Value, 0))))));

    private sealed record Reminder(string Name, string Service, DateTime Due, double PeriodSeconds,
        string? Type = null, string? TypeBase64 = null, string? Key = null, string? KeyBase64 = null, string? AppKey = null);

    private sealed record StreamQueue(string Service, string Provider, int Number, string Silo, double LagSeconds,
        long Behind, long Bytes, long DeadLetters, long Losses);

    /// <param name="Method">That of the oldest call.</param>
    private sealed record WaitingCalls(string Service, string Target, long Calls, DateTimeOffset Since, string Method);

    private sealed record RefusedCall(
        string Service, string Id, DateTimeOffset Time, string Method, string Sender, string Target, string Reason);

    /// <param name="Time">When the copy has last reported.</param>
    private sealed record StorageMove(string Storage, string Service, string Stage, string Copy, MoveCount[] Counts,
        string[] Problems, DateTimeOffset? Time = null);

    private sealed record MoveCount(string Name, long Count);

    private sealed record Held(string Instance, string Name, string Holder);
}
