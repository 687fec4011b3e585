using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bank;

/// <summary>The grains and the lock of one round, and a file in which its silos note what was acknowledged.</summary>
internal sealed class Round(int number, string directory, IServiceProvider services)
{
    /// <summary>The first pairs of accounts make one transfer each, which is held before its commit record.</summary>
    public const int HeldPairs = 16;

    /// <summary>The other pairs make transfers all the time.</summary>
    public const int Pairs = 2 * HeldPairs;

    private readonly Lock _notes = new();

    public IServiceProvider Services => services;

    public IKeyValueStore Store => services.GetRequiredService<IKeyValueStore>();

    public RaftLock Lock => services.GetRequiredService<RaftLockProvider>().CreateLock(FencedKey);

    /// <summary>Only the holder of <see cref="Lock"/> may write this key.</summary>
    public string FencedKey => $"owner/{number}";

    public ICounterGrain Counter => Grains.GetGrain<ICounterGrain>(number);

    private IGrainFactory Grains => services.GetRequiredService<IGrainFactory>();

    /// <summary>Waits for a condition. The parent process has the deadline.</summary>
    public static async Task UntilAsync(Func<Task<bool>> isDone)
    {
        while (!await isDone()) await Task.Delay(50);
    }

    /// <summary>Returns false if the call fails as calls do while a silo dies. Its outcome is then unknown.</summary>
    public static async Task<bool> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception failure) when (failure
            is OrleansException or TimeoutException or KeyValueException or OperationCanceledException)
        {
            await Console.Error.WriteLineAsync($"A call failed: {failure.Message}");
            return false;
        }
    }

    public IAccountGrain Payer(int pair) => Grains.GetGrain<IAccountGrain>(pair, $"payer-{number}");

    public IAccountGrain Receiver(int pair) => Grains.GetGrain<IAccountGrain>(pair, $"receiver-{number}");

    /// <summary>Moves 1. The payer is written first, so it is the transaction's manager.</summary>
    public Task TransferAsync(int pair) =>
        services.GetRequiredService<ITransactionClient>().RunTransaction(TransactionOption.Create, async () =>
        {
            await Payer(pair).Add(-1, holds: pair < HeldPairs);
            await Receiver(pair).Add(1, holds: false);
        });

    public void Note(string line)
    {
        lock (_notes) File.AppendAllLines(Path.Combine(directory, $"notes-{number}-{Environment.ProcessId}"), [line]);
    }

    public string[] ReadNotes() =>
        [.. Directory.GetFiles(directory, $"notes-{number}-*").SelectMany(File.ReadAllLines)];
}
