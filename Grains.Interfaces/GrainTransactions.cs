using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The store's <c>Timeout</c>, which a silo and the client library register for <c>Transact</c>.</summary>
internal sealed record TransactTimeout(TimeSpan Value);

/// <summary>Runs the callbacks of <c>Transact</c> in the <see cref="TransactionLoop"/> of their client.</summary>
internal static class GrainTransactions
{
    private static readonly ConditionalWeakTable<object, TransactionLoop> s_loops = [];

    /// <returns>The last commit's result, and the value of the work's last run.</returns>
    public static async Task<(KvTransactionResult Commit, T Value)> RunAsync<T>(
        IKvGrain grain, byte[][] keys, Func<byte[]?[], KvTransaction, Task<T>> work, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(keys);
        byte[][] own = Array.ConvertAll(keys, key => key.AsSpan().ToArray());
        TransactionLoop loop = s_loops.GetValue((grain as HostedReference)?.Services ?? (object)grain, CreateLoop);
        return await loop.RunAsync(call => TryAsync(grain, own, work, call, token), token);
    }

    /// <summary>
    /// A client without the library has no timeout of the store. By default, that is a sixth of Orleans' timeout.
    /// </summary>
    private static TransactionLoop CreateLoop(object owner)
    {
        var services = owner as IServiceProvider;
        MessagingOptions messaging = services?.GetService<IOptions<ClientMessagingOptions>>()?.Value ?? new();
        TimeSpan timeout = services?.GetService<TransactTimeout>()?.Value ?? (messaging.ResponseTimeout / 6);
        return new TransactionLoop(TimeProvider.System, timeout, static () => Random.Shared.NextDouble(),
            static (code, message) => new KvGrainException(code, message));
    }

    /// <param name="call">Learns if the work must run again. The result then means nothing.</param>
    private static async Task<(KvTransactionResult, T)> TryAsync<T>(IKvGrain grain, byte[][] keys,
        Func<byte[]?[], KvTransaction, Task<T>> work, TransactionCall call, CancellationToken token)
    {
        KvVersionedValue?[] rows = await grain.ReadMany(keys).WaitAsync(token);
        var transaction = new KvTransaction { IsOfCallback = true };
        for (int i = 0; i < keys.Length; i++) transaction.RequireRead(keys[i], rows[i]?.Version ?? 0);
        T value;
        try
        {
            value = await work(Array.ConvertAll(rows, row => row?.Value), transaction);
        }
        catch (Exception failure)
        {
            KvTransaction reads = transaction.WithoutWrites();
            if (TransactionRules.MayComeFromMixedReads(failure, (failure as KvGrainException)?.Code,
                    reads.Conditions.Count, hasRanges: reads.Conditions.Any(condition => condition.Stamp is not null))
                && (await grain.Commit(reads).WaitAsync(token)).Conflict is { } outdated
                && transaction.RunsAgainAfter(outdated, call)) return default;
            throw;
        }
        if (transaction.Conditions.Count + transaction.Writes.Count == 0) return (new(null, []), value);
        if (transaction.Yields(call)) return default;
        transaction.IsOfCallback = false;
        token.ThrowIfCancellationRequested();
        KvTransactionResult result = await grain.Commit(transaction).WaitAsync(token);
        return result.Conflict is { } conflict && transaction.RunsAgainAfter(conflict, call)
            ? default
            : (result, value);
    }
}
