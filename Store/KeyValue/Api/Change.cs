using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>The kind of event that a watch reports.</summary>
public enum ChangeKind : byte
{
    /// <summary>
    /// The watch reports every change from here on, and none before. Read the range now to get its current content.
    /// This is the first event unless a token resumes an earlier watch. It comes again if the store no longer has all
    /// changes since the last event, after a large range delete, and after a restore or a recovery, which can take
    /// changes back.
    /// </summary>
    Start = 0,

    /// <summary>The key was written.</summary>
    Put = 1,

    /// <summary>The key was deleted or has expired.</summary>
    Delete = 2,
}

/// <summary>A change of a key, or the start of a watch.</summary>
/// <param name="Key">Empty for <see cref="ChangeKind.Start"/>.</param>
/// <param name="Value">The new value of a put; otherwise empty.</param>
/// <param name="Version">The version assigned to the change; 0 for <see cref="ChangeKind.Start"/>.</param>
/// <param name="Token">Continues the watch after this change.</param>
public sealed record Change(
    ChangeKind Kind, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Version, WatchToken Token)
{
    /// <summary>The key as UTF-8 text.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <summary>The kind, key and value as text, such as <c>Put a = 1</c>.</summary>
    public override string ToString() => Kind == ChangeKind.Put ? $"Put {KeyText} = {Text}" : $"{Kind} {KeyText}".TrimEnd();
}

/// <summary>A position in a watch. Store its text to resume the watch later, even in another process.</summary>
public sealed class WatchToken
{
    private readonly ReadOnlyMemory<byte> _content;

    internal WatchToken(ReadOnlyMemory<byte> content) => _content = content;

    internal ReadOnlySpan<byte> Content => _content.Span;

    /// <summary>
    /// Whether one group had the whole range at this position. Every change with a lower version was then reported before.
    /// </summary>
    internal bool IsOfOneGroup { get; init; }

    /// <summary>Restores a token from the text that <see cref="ToString"/> returned.</summary>
    /// <exception cref="KeyValueArgumentException">The text is not a watch token.</exception>
    public static WatchToken Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        byte[] content = new byte[text.Length];
        return Convert.TryFromBase64String(text, content, out int length)
            ? new WatchToken(content.AsMemory(0, length))
            : throw new KeyValueArgumentException("BadArgument", $"'{text}' is not a watch token.");
    }

    /// <summary>The token as text, to store and parse later.</summary>
    public override string ToString() => Convert.ToBase64String(_content.Span);
}
