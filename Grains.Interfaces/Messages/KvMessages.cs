using System.Text;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The column families.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvFamily")]
public enum KvFamily : byte
{
    Default = 0,
    Lock = 1,
    Write = 2,
}

/// <summary>How fresh a read must be.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvConsistency")]
public enum KvConsistency : byte
{
    /// <summary>The read sees every write that was acknowledged before the read began.</summary>
    Linearizable = 0,

    /// <summary>As <see cref="Linearizable"/>, provided that the clocks of all silos run at about the same speed. It
    /// saves a round of messages.</summary>
    Lease = 1,

    /// <summary>The read sees the state of whichever replica answers it, which may be out of date.</summary>
    Stale = 2,
}

/// <summary>The result of a compare-and-set.</summary>
/// <param name="Current">If it was not applied: the value that was found, or null if the key was missing.</param>
[GenerateSerializer, Alias("Orleans.Raft.KvCompareAndSetResult")]
public sealed record KvCompareAndSetResult([property: Id(0)] bool Applied, [property: Id(1)] byte[]? Current);

/// <summary>One write of a batch.</summary>
/// <param name="Value">Null removes the key.</param>
[GenerateSerializer, Alias("Orleans.Raft.KvWrite")]
public sealed record KvWrite(
    [property: Id(0)] byte[] Key, [property: Id(1)] byte[]? Value,
        [property: Id(2)] KvFamily Family = KvFamily.Default);

/// <summary>A range to read: from <paramref name="Start"/> (inclusive) to <paramref name="End"/> (exclusive); empty
/// bounds are open.</summary>
/// <param name="PageRows">The maximum number of rows per page, 1 to 10,000. A page also ends after 1 MiB.</param>
[GenerateSerializer, Alias("Orleans.Raft.KvScan")]
public sealed record KvScan(
    [property: Id(0)] byte[] Start, [property: Id(1)] byte[] End, [property: Id(2)] int PageRows = 1000,
    [property: Id(3)] bool Reverse = false, [property: Id(4)] KvFamily Family = KvFamily.Default,
    [property: Id(5)] KvConsistency Consistency = KvConsistency.Linearizable)
{
    /// <summary>Whether to leave out the values.</summary>
    [Id(6)]
    public bool KeysOnly { get; init; }

    /// <summary>
    /// Whether one page holds the whole range, and has a <see cref="KvPage.Stamp"/>. A range with more than 1,000 keys or
    /// 4 MiB is then refused with the code <c>RangeTooLarge</c>.
    /// </summary>
    [Id(7)]
    public bool WithStamp { get; init; }
}

/// <summary>A key and its value.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvRow")]
public sealed record KvRow([property: Id(0)] byte[] Key, [property: Id(1)] byte[] Value)
{
    /// <summary>The key as UTF-8 text.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key);

    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value);

    public override string ToString() => $"{KeyText} = {Text}";
}

/// <summary>A page of a scan, in the order of the scan.</summary>
/// <param name="Next">The scan for the next page; null if the range has no more rows.</param>
[GenerateSerializer, Alias("Orleans.Raft.KvPage")]
public sealed record KvPage([property: Id(0)] KvRow[] Rows, [property: Id(1)] KvScan? Next)
{
    /// <summary>For <see cref="KvTransaction.RequireUnchanged(string)"/>; null unless the scan has asked for
    /// it.</summary>
    [Id(2)]
    public string? Stamp { get; init; }
}
