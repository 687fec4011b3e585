using System.Buffers;

namespace Orleans.Raft.Shell;

/// <summary>Reads a value from a file or from standard input.</summary>
internal static class ValueFile
{
    private const int ReadBytes = 64 * 1024;

    /// <param name="word">The file's path; <c>-</c> is standard input.</param>
    /// <exception cref="ShellException">The file cannot be read, or is larger than a value of the store may
    /// be.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        ShellContext context, Word word, CancellationToken cancellationToken, int? mostBytes = null)
    {
        string path = TransferFile.PathOf(word);
        Stream[] parts = path == "-"
            ? context.TakeInput?.Invoke() ?? throw new ShellException("BadArgument",
                "--file - reads standard input, which is your keyboard here; name a file")
            : [await TransferFile.OpenReadAsync(path, cancellationToken)];
        int limit = mostBytes ?? (await context.Store.GetLimitsAsync(cancellationToken))?.MaxValueBytes ?? int.MaxValue;
        var value = new ArrayBufferWriter<byte>();
        try
        {
            foreach (Stream part in parts)
            {
                await using (part) await ReadAsync(part, value, limit, cancellationToken);
            }
        }
        catch (IOException exception)
        {
            throw new ShellException("FileFailed", $"'{path}' cannot be read: {exception.Message}");
        }
        return value.WrittenMemory;
    }

    private static async Task ReadAsync(
        Stream part, ArrayBufferWriter<byte> value, int maxBytes, CancellationToken cancellationToken)
    {
        while (true)
        {
            // A read from a pipe cannot be cancelled, but the wait for it can.
            int count = await part.ReadAsync(value.GetMemory(ReadBytes), cancellationToken).AsTask()
                .WaitAsync(cancellationToken);
            if (count == 0) return;
            value.Advance(count);
            if (value.WrittenCount > maxBytes)
                throw new ShellException("ValueTooLarge", $"the file has more than {maxBytes} bytes, which is the most "
                    + "that a value may have; store it in parts");
        }
    }
}
