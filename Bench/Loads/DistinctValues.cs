using System.Buffers.Binary;
using Orleans.Raft.Core;

namespace Orleans.Raft.Bench;

/// <summary>
/// Random values that differ from put to put, because an engine would compress equal neighbours. Each begins with its
/// key's checksum, so that a read can tell that it has the right value.
/// </summary>
internal sealed class DistinctValues
{
    private const int PoolBytes = 16 << 20;

    private static readonly byte[] s_pool = CreatePool();

    private readonly LoadPlan _plan;
    private readonly byte[][] _buffers;

    public DistinctValues(LoadPlan plan)
    {
        _plan = plan;
        int callers = Math.Max(plan.Clients, LoadRunner.FillCallers);
        _buffers = [.. Enumerable.Range(0, callers).Select(_ => new byte[plan.ValueBytes])];
    }

    private bool HasChecksum => _plan.ValueBytes >= sizeof(uint);

    /// <summary>A new value, which stays valid until the same caller asks again.</summary>
    public byte[] Next(int caller, byte[] key)
    {
        byte[] value = _buffers[caller];
        s_pool.AsSpan(Random.Shared.Next(PoolBytes - value.Length), value.Length).CopyTo(value);
        if (HasChecksum) BinaryPrimitives.WriteUInt32LittleEndian(value, Crc32C.Compute(key));
        return value;
    }

    /// <param name="value">Null stands for a missing one.</param>
    public void Check(byte[] key, byte[]? value)
    {
        _plan.CheckValue(value?.Length);
        if (HasChecksum && BinaryPrimitives.ReadUInt32LittleEndian(value) != Crc32C.Compute(key))
            throw new InvalidDataException("A read returned the value of another key.");
    }

    private static byte[] CreatePool()
    {
        byte[] pool = new byte[PoolBytes];
        new Random(1).NextBytes(pool);
        return pool;
    }
}
