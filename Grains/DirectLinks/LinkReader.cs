namespace Orleans.Raft.Grains;

/// <summary>Cuts the bytes of a blocking stream into messages.</summary>
internal sealed class LinkReader(Stream stream)
{
    private const int UsualBytes = 256 << 10;
    private const int MostKeptBytes = 2 << 20;

    private byte[] _bytes = new byte[UsualBytes];
    private int _start;
    private int _end;

    /// <summary>Waits for more bytes. Earlier messages become invalid.</summary>
    /// <returns>False at the end of the stream.</returns>
    /// <exception cref="InvalidDataException">The next header is invalid.</exception>
    public bool Fill()
    {
        Span<byte> rest = _bytes.AsSpan(_start.._end);
        // The buffer grows with the bytes that have arrived, not with the length that a header claims.
        int size = Math.Clamp(LinkMessage.LengthOf(rest), UsualBytes, Math.Max(UsualBytes, 8 * rest.Length));
        if (rest.Length == _bytes.Length || (size == UsualBytes && _bytes.Length > MostKeptBytes)) _bytes = new byte[size];
        rest.CopyTo(_bytes);
        int read = stream.Read(_bytes.AsSpan(rest.Length));
        (_start, _end) = (0, rest.Length + read);
        return read > 0;
    }

    /// <returns>False if the next message has not arrived completely.</returns>
    /// <exception cref="InvalidDataException">The next header is invalid.</exception>
    public bool TryRead(out LinkMessage message)
    {
        ReadOnlySpan<byte> rest = _bytes.AsSpan(_start.._end);
        int length = LinkMessage.LengthOf(rest);
        message = length <= rest.Length ? LinkMessage.Of(rest[..length]) : default;
        if (length > rest.Length) return false;
        _start += length;
        return true;
    }
}
