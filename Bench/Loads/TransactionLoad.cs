using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Commits transactions in one group and over two.</summary>
internal static class TransactionLoad
{
    public const string Counter = "}total";

    /// <summary>Each transaction writes one key, as a put does.</summary>
    public static Task<Measurement> InOneGroupAsync(MeasuredStore target, LoadPlan plan, CancellationToken cancellation)
    {
        byte[] value = plan.CreateValue();
        return target.RunAsync(plan, key => target.Store.Transaction().Put(key, value).CommitAsync(), cancellation);
    }

    /// <summary>Each transaction writes one key in each of two groups.</summary>
    /// <exception cref="BenchException">One group owns both keys of a transaction.</exception>
    public static async Task<Measurement> OverTwoGroupsAsync(
        MeasuredStore target, LoadPlan plan, CancellationToken cancellation)
    {
        ClusterStatus status = await target.Administration.GetStatusAsync(cancellation);
        KeyRange[] groups = [.. status.Groups.Select(group => new KeyRange(group.Start, group.End))];
        if (Enumerable.Range(0, plan.Keys).Select(Shell.LoadKeys.Key)
            .Any(key => groups.Any(group => group.Contains(key) && group.Contains(Opposite(key)))))
            throw new BenchException("One group owns more than half of the keys. Start the silos with --groups 4.");
        byte[] value = plan.CreateValue();
        return await target.RunAsync(plan,
            key => target.Store.Transaction().Put(key, value).Put(Opposite(key), value).CommitAsync(), cancellation);
    }

    /// <summary>
    /// Each transaction writes a key in the first group, which decides, and increments one counter in a later group. So
    /// all callers wait for that counter's lock.
    /// </summary>
    public static Task<Measurement> ContendedAsync(MeasuredStore target, LoadPlan plan, CancellationToken cancellation)
    {
        byte[] value = plan.CreateValue();
        return target.RunAsync(plan,
            key => target.Store.Transaction().Put((byte[])[(byte)'!', .. key], value).Increment(Counter).CommitAsync(),
            cancellation);
    }

    /// <summary>The same key with its first byte shifted by half the range of printable ASCII.</summary>
    private static byte[] Opposite(byte[] key)
    {
        const int First = '!', Count = '~' - First + 1;
        return [(byte)(First + (key[0] - First + Count / 2) % Count), .. key.AsSpan(1)];
    }
}
