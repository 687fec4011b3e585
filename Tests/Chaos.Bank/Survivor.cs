using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bank;

/// <summary>What another silo does while one is stalled, and afterwards.</summary>
internal sealed class Survivor(Round round)
{
    private static IEnumerable<int> Pairs => Enumerable.Range(0, Round.Pairs);

    public Task TakeOverAsync() => Task.WhenAll(TakeLockAsync(), TakeGrainsAsync());

    /// <summary>Returns a summary and, after a bar, the findings.</summary>
    public async Task<string> AuditAsync()
    {
        // A late write would show only in the store, not in the activations that have taken over.
        await Task.WhenAll(Pairs.SelectMany(pair => new[] { round.Payer(pair), round.Receiver(pair) })
            .Select(account => RetryAsync(account.Deactivate)));
        string[] notes = round.ReadNotes();
        var findings = new List<string>();
        foreach ((int pair, int paid, int received) in await Task.WhenAll(Pairs.Select(ReadPairAsync)))
        {
            int acknowledged = notes.Count(note => note == $"transfer {pair}");
            if (paid != received || received < acknowledged)
                findings.Add($"pair {pair} paid {paid} and received {received}, with {acknowledged} acknowledged");
        }
        int count = 0, increments = notes.Count(note => note == "increment");
        await RetryAsync(async () => count = await round.Counter.Increment() - 1);
        if (count < increments) findings.Add($"the counter is {count} after {increments} acknowledged increments");
        if (await round.Store.GetTextAsync(round.FencedKey) != "next") findings.Add("the former holder wrote the key");
        string order = "";
        if (notes.Contains("blocked"))
        {
            TimeSpan lead = Stopwatch.GetElapsedTime(TimeOf("lost"), TimeOf("taken"));
            if (TimeOf("lost") >= TimeOf("taken")) findings.Add("the next holder had the lock before the former knew");
            else order = $"; the holder was told {lead.TotalSeconds:F1} s before the next one had the lock";
        }
        int transfers = notes.Count(note => note.StartsWith("transfer", StringComparison.Ordinal));
        return $"{transfers} transfers and {increments} increments "
            + $"acknowledged, {Round.HeldPairs} transfers held{order}|{string.Join("; ", findings)}";

        long TimeOf(string name) =>
            Find(notes, name) is { } time ? long.Parse(time, CultureInfo.InvariantCulture) : long.MaxValue;
    }

    private static string? Find(string[] notes, string name) =>
        Array.Find(notes, note => note.StartsWith($"{name} ", StringComparison.Ordinal))?[(name.Length + 1)..];

    private static Task RetryAsync(Func<Task> call) => Round.UntilAsync(() => Round.TryAsync(call));

    private static async Task<int> ReadAsync(IAccountGrain account)
    {
        int amount = 0;
        await RetryAsync(async () => amount = await account.Read());
        return amount;
    }

    private async Task<(int Pair, int Paid, int Received)> ReadPairAsync(int pair) =>
        (pair, -await ReadAsync(round.Payer(pair)), await ReadAsync(round.Receiver(pair)));

    private async Task TakeLockAsync()
    {
        await using RaftLockHandle held = await round.Lock.AcquireAsync();
        round.Note($"taken {Stopwatch.GetTimestamp()}");
        await RetryAsync(() => held.Fence(round.Store.Transaction()).Put(round.FencedKey, "next").CommitAsync());
    }

    private async Task TakeGrainsAsync()
    {
        var stalled = SiloAddress.FromParsableString(Find(round.ReadNotes(), "silo")!);
        var membership = round.Services.GetRequiredService<IClusterMembershipService>();
        await Round.UntilAsync(
            () => Task.FromResult(membership.CurrentSnapshot.GetSiloStatus(stalled) == SiloStatus.Dead));
        // A receiver asks its payer about the open transfer. That loads the payer's state, but does not write it.
        await Task.WhenAll(Pairs.Select(pair => ReadAsync(round.Receiver(pair))));
        await RetryAsync(round.Counter.Increment);
        round.Note("increment");
    }
}
