namespace Orleans.Raft.Bench;

/// <summary>Describes a load independently of the store that it runs against.</summary>
/// <param name="Clients">How many callers there are. Each has one operation at a time.</param>
internal sealed record LoadPlan(int Clients, TimeSpan Duration, TimeSpan WarmUp, int Keys, int ValueBytes, ulong Seed)
{
    /// <summary>Uses the seed to generate the value that the load writes.</summary>
    public byte[] CreateValue()
    {
        byte[] value = new byte[ValueBytes];
        new Random((int)(Seed & int.MaxValue)).NextBytes(value);
        return value;
    }

    /// <summary>Checks the size of a value that was read; null stands for a missing one.</summary>
    public void CheckValue(int? length)
    {
        if (length == ValueBytes) return;
        throw new InvalidDataException(
            $"A value of {ValueBytes} bytes was written, but a read returned {length?.ToString() ?? "no"} bytes.");
    }
}

/// <summary>The operation that is measured.</summary>
internal enum LoadKind
{
    Put,

    /// <summary>A linearizable read, by ReadIndex.</summary>
    Get,

    /// <summary>A linearizable read, by lease.</summary>
    LeaseGet,

    /// <summary>YCSB's mix A: half puts and half linearizable reads, of keys that follow Zipf's law.</summary>
    MixA,

    /// <summary>YCSB's mix B: the same with 5 % puts.</summary>
    MixB,

    /// <summary>A page of 50 rows from a random key on.</summary>
    Scan,
}
