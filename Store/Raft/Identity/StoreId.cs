namespace Orleans.Raft.Core;

/// <summary>
/// A random identity written into a data directory when it is created. It tells apart two disks that were used under
/// the same node name.
/// </summary>
public readonly record struct StoreId(Guid Value)
{
    public override string ToString() => Value.ToString("N")[..8];
}
