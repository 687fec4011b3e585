using System.Text;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Journaling;

/// <summary>The keys of one provider's journals.</summary>
internal sealed class JournalKeys(string service, string provider)
{
    private readonly string _prefix = ProviderKeys.Prefix("journals", service, provider);

    /// <summary>The key of a journal's <see cref="CatalogRow"/>. These keys sort as the ids do by ordinal.</summary>
    public byte[] Entry(JournalId id)
    {
        var key = new StringBuilder(_prefix).Append("catalog/");
        foreach (char character in id.Value ?? "")
        {
            if (character <= '!') key.Append($"!{(int)character:x2}");
            else if (character >= '~') key.Append($"~{(int)character:x4}");
            else key.Append(character);
        }
        return ProviderKeys.Encode(key.ToString());
    }

    /// <summary>The catalog's rows that a listing asks for. The start may lie after the end.</summary>
    public KeyRange Entries(JournalCatalogListOptions? options)
    {
        KeyRange range = KeyRange.Prefix(Entry(options?.Prefix ?? default));
        byte[] first = Entry(options?.MinId ?? default);
        if (first.AsSpan().SequenceCompareTo(range.Start.Span) > 0) range = range with { Start = first };
        if (options is not { MaxId.IsDefault: false }) return range;
        ReadOnlyMemory<byte> end = KeyRange.Of(Entry(options.MaxId)).End;
        return end.Span.SequenceCompareTo(range.End.Span) < 0 ? range with { End = end } : range;
    }

    /// <summary>The start of the keys of a journal's content. They are adjacent, so they are usually in one group.
    /// </summary>
    public string Content(JournalId id) => $"{_prefix}content/{ProviderKeys.Part(id.Value)}/";
}
