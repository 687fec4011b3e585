namespace Orleans.Raft.Node;

/// <summary>What the <see cref="RowCache"/> holds of a key.</summary>
internal enum CachedForm : byte
{
    /// <summary>The key's <see cref="EngineFormat.RowValue"/>, or no bytes if the key is missing.</summary>
    Row,

    /// <summary>Its <see cref="EngineFormat.SummaryValue"/>, which serves only writes.</summary>
    Summary,
}

internal static class CachedForms
{
    /// <summary>Reads bytes of this form; null if the key is missing.</summary>
    public static RowSummary? Summarize(this CachedForm form, ReadOnlySpan<byte> stored)
    {
        if (stored.IsEmpty) return null;
        return form == CachedForm.Row ? EngineFormat.SummaryOf(stored) : EngineFormat.ReadSummaryValue(stored);
    }
}
