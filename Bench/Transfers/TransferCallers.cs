using System.Diagnostics;
using Orleans.Transactions;

namespace Orleans.Raft.Bench;

/// <summary>Transfers between 100 accounts.</summary>
/// <param name="IsStaged">False for Orleans' transactions.</param>
/// <param name="IsHot">Whether one account receives all transfers.</param>
/// <param name="Callers">With 0, one caller makes a transfer now and then, and the delivery is timed.</param>
internal sealed record TransferLoad(bool IsStaged, bool IsHot, int Callers, double Seconds);

/// <param name="Seconds">From the first call until the last deposit was stored.</param>
/// <param name="Milliseconds">For a timed delivery: from each commit to the receiver's method.</param>
internal sealed record TransferRun(long Transfers, long Aborts, double Seconds, double[] Milliseconds);

/// <summary>Makes the load, inside a silo.</summary>
internal sealed class TransferCallers(IGrainFactory grains, ITransactionClient transactions)
{
    private const int Accounts = 100;

    private static readonly TimeSpan s_pollPause = TimeSpan.FromMilliseconds(10);

    public async Task<TransferRun> RunAsync(TransferLoad load)
    {
        if (load.Callers == 0) return await TimeDeliveriesAsync(load.Seconds);
        long before = await CountDepositsAsync();
        var clock = Stopwatch.StartNew();
        (long transfers, long aborts) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, load.Callers).Select(_ => Task.Run(async () =>
        {
            while (clock.Elapsed.TotalSeconds < load.Seconds)
            {
                (int sender, int receiver) = Draw(load.IsHot);
                if (load.IsStaged) await grains.GetGrain<IStagingAccount>(sender).Transfer(receiver);
                if (load.IsStaged || await TryTransactAsync(sender, receiver)) Interlocked.Increment(ref transfers);
                else Interlocked.Increment(ref aborts);
            }
        })));
        long deposits = 0;
        while (load.IsStaged && (deposits = await CountDepositsAsync() - before) < transfers)
            await Task.Delay(s_pollPause);
        if (deposits > transfers) throw new BenchException($"{transfers} transfers have made {deposits} deposits.");
        return new TransferRun(transfers, aborts, clock.Elapsed.TotalSeconds, []);
    }

    private static (int Sender, int Receiver) Draw(bool isHot)
    {
        if (isHot) return (Random.Shared.Next(1, Accounts), 0);
        int sender = Random.Shared.Next(Accounts);
        return (sender, (sender + Random.Shared.Next(1, Accounts)) % Accounts);
    }

    /// <summary>Locks the accounts in one order, so that no two deadlock. The hot account is locked last.</summary>
    private async Task<bool> TryTransactAsync(int sender, int receiver)
    {
        try
        {
            await transactions.RunTransaction(TransactionOption.Create, async () =>
            {
                foreach (int account in (int[])[Math.Max(sender, receiver), Math.Min(sender, receiver)])
                    await grains.GetGrain<ITransactionalAccount>(account).Add(account == sender ? -1 : 1);
            });
            return true;
        }
        catch (OrleansTransactionException)
        {
            return false;
        }
    }

    private async Task<long> CountDepositsAsync()
    {
        (long Deposits, long)[] accounts = await Task.WhenAll(
            Enumerable.Range(0, Accounts).Select(key => grains.GetGrain<IStagingAccount>(key).Read()));
        return accounts.Sum(account => account.Deposits);
    }

    /// <remarks>The silos run on one machine, so their timestamps can be compared.</remarks>
    private async Task<TransferRun> TimeDeliveriesAsync(double seconds)
    {
        List<double> times = [];
        for (var clock = Stopwatch.StartNew(); clock.Elapsed.TotalSeconds < seconds;)
        {
            (int sender, int key) = Draw(isHot: false);
            IStagingAccount receiver = grains.GetGrain<IStagingAccount>(key);
            (long Deposits, long Timestamp) before = await receiver.Read(), after;
            long committed = await grains.GetGrain<IStagingAccount>(sender).TransferAndTime(key);
            do
            {
                await Task.Delay(s_pollPause);
                after = await receiver.Read();
            }
            while (after.Deposits == before.Deposits);
            times.Add(Stopwatch.GetElapsedTime(committed, after.Timestamp).TotalMilliseconds);
        }
        return new TransferRun(times.Count, 0, seconds, [.. times.Order()]);
    }
}
