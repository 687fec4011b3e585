using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>
/// Buyers all begin at once. The callback of each reads the stock and, unless it is sold out, lowers it and writes a
/// ticket in another group.
/// </summary>
internal sealed class TicketSale(SiloClient[] clients, bool usesGrain)
{
    private const int Buyers = 300, Tickets = 200;
    private const string Stock = "}stock", TicketPrefix = "!tickets/";

    private int _runs, _failed;

    /// <summary>Sells through each interface, with 1 and with 8 clients, and prints a table.</summary>
    /// <returns>Whether each sale has sold all tickets, and no more, without a failed call.</returns>
    public static async Task<bool> RunAsync(string gateways, int runs, CancellationToken cancellation)
    {
        var table = new MarkdownTable("interface", "clients", "sold", "failed calls", "runs for each buyer", "seconds");
        List<SiloClient> clients = [];
        bool isRight = true;
        try
        {
            while (clients.Count < 8) clients.Add(await SiloClient.ConnectAsync(gateways, cancellation));
            foreach (int count in Enumerable.Repeat((int[])[1, 8], runs).SelectMany(counts => counts))
            {
                foreach (bool usesGrain in new[] { false, true })
                    isRight &= await new TicketSale([.. clients.Take(count)], usesGrain).SellAsync(table, cancellation);
            }
        }
        finally
        {
            foreach (SiloClient client in clients) await client.DisposeAsync();
        }
        table.Write(Console.Out);
        return isRight;
    }

    private async Task<bool> SellAsync(MarkdownTable table, CancellationToken cancellation)
    {
        IKeyValueStore store = clients[0].Silos.Store;
        await store.DeleteRangeAsync(KeyRange.Prefix(TicketPrefix), cancellationToken: cancellation);
        await store.PutAsync(Stock, $"{Tickets}", cancellationToken: cancellation);
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, Buyers).Select(buyer => BuyAsync(buyer, cancellation)));
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        long sold = await store.CountAsync(KeyRange.Prefix(TicketPrefix), cancellationToken: cancellation);
        table.Add(usesGrain ? nameof(IKvGrain) : nameof(IKeyValueStore), $"{clients.Length}", $"{sold}", $"{_failed}",
            $"{(double)_runs / Buyers:0.0}", $"{seconds:0.0}");
        return sold == Tickets && _failed == 0;
    }

    private async Task BuyAsync(int buyer, CancellationToken cancellation)
    {
        SiloClient client = clients[buyer % clients.Length];
        try
        {
            await (usesGrain
                ? client.Grain.Transact([Stock], (values, transaction) =>
                {
                    if (Take(values[0]) is { } left) transaction.Put(Stock, left).Put(TicketPrefix + buyer, "sold");
                }, cancellation)
                : client.Silos.Store.TransactAsync(async t =>
                {
                    VersionedValue stock = (await t.ReadAsync(Stock, cancellation))!;
                    if (Take(stock.Value.Span) is { } left) t.Put(Stock, left).Put(TicketPrefix + buyer, "sold");
                }, cancellation));
        }
        catch (Exception failure) when (failure is KeyValueException or KvGrainException)
        {
            if (Interlocked.Increment(ref _failed) == 1) await Console.Error.WriteLineAsync(failure.Message);
        }
    }

    /// <returns>The stock without one more ticket; null if none is left.</returns>
    private string? Take(ReadOnlySpan<byte> stock)
    {
        Interlocked.Increment(ref _runs);
        return int.Parse(stock, CultureInfo.InvariantCulture) is > 0 and var left ? $"{left - 1}" : null;
    }
}
