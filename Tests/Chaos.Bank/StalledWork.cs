using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bank;

/// <summary>What a silo is doing when it stalls. A silo stalls only once, because it ends afterwards.</summary>
internal sealed class StalledWork(Round round)
{
    private const int BlockingItems = 2000;

    private static int s_heldTransfers;
    private static volatile bool s_holds;

    private RaftLockHandle? _held;

    /// <summary>Blocks the calling thread until the silo goes on. Other silos hold nothing.</summary>
    public static void HoldTransfer()
    {
        if (!s_holds) return;
        Interlocked.Increment(ref s_heldTransfers);
        Block();
    }

    /// <summary>Returns when the silo holds the lock, all held transfers wait, and the others are under way.</summary>
    public async Task BeginAsync()
    {
        s_holds = true;
        _held = await round.Lock.AcquireAsync();
        round.Note($"silo {round.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress.ToParsableString()}");
        _held.HandleLostToken.Register(() => round.Note($"lost {Stopwatch.GetTimestamp()}"));
        Task[] firstCalls = [.. Enumerable.Range(Round.HeldPairs, Round.Pairs - Round.HeldPairs)
            .Select(pair => RepeatAsync(() => round.TransferAsync(pair), $"transfer {pair}")),
            RepeatAsync(round.Counter.Increment, "increment")];
        await Task.WhenAll(firstCalls);
        for (int pair = 0; pair < Round.HeldPairs; pair++) _ = TransferOnceAsync(pair);
        await Round.UntilAsync(() => Task.FromResult(Volatile.Read(ref s_heldTransfers) >= Round.HeldPairs));
    }

    public void BlockThreadPool()
    {
        round.Note("blocked");
        for (int i = 0; i < BlockingItems; i++) ThreadPool.QueueUserWorkItem(_ => Block());
    }

    public void GoOn()
    {
        s_holds = false;
        _ = Round.TryAsync(() => _held!.Fence(round.Store.Transaction()).Put(round.FencedKey, "former").CommitAsync());
    }

    // Thread.Sleep, because the pool would add threads faster for a thread that waits for a task.
    private static void Block()
    {
        while (s_holds) Thread.Sleep(50);
    }

    private Task TransferOnceAsync(int pair) =>
        Round.UntilAsync(() => CallAsync(() => round.TransferAsync(pair), $"transfer {pair}"));

    /// <summary>Makes a call again and again until the silo ends. Returns after the first success.</summary>
    private async Task RepeatAsync(Func<Task> call, string note)
    {
        await Round.UntilAsync(() => CallAsync(call, note));
        _ = Round.UntilAsync(async () =>
        {
            await CallAsync(call, note);
            return false;
        });
    }

    private Task<bool> CallAsync(Func<Task> call, string note) => Round.TryAsync(async () =>
    {
        await call();
        round.Note(note);
    });
}
