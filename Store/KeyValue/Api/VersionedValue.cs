using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>A key's value, version and remaining time to live when it was read.</summary>
/// <param name="Value">The value. The caller must not change it.</param>
/// <param name="Version">
/// Grows with every write of the key, even after a delete, so a key never has the same version twice.
/// </param>
/// <param name="TimeLeft">How much longer the key lives unless it is written again; null if it never expires.</param>
public sealed record VersionedValue(ReadOnlyMemory<byte> Value, long Version, TimeSpan? TimeLeft = null)
{
    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <inheritdoc cref="Text"/>
    public override string ToString() => Text;
}
