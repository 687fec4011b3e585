using System.Buffers.Binary;

namespace Orleans.Raft.Bench;

/// <summary>Encodes requests in ZooKeeper's Jute format, without the leading length and request number.</summary>
internal static class ZooKeeperMessages
{
    private const int CreateCode = 1;
    private const int GetDataCode = 4;
    private const int SetDataCode = 5;
    private const int SyncCode = 9;
    private const int AnyVersion = -1;
    private const int AllPermissions = 31;
    private const int Persistent = 0;
    private const byte NoWatch = 0;
    private const int SessionMilliseconds = 30_000;
    private const int PasswordBytes = 16;

    /// <summary>Asks for a new session: no last transaction, the timeout, no session, and an empty password. The
    /// protocol's version 0 takes the place of the request's number.</summary>
    public static byte[] Connect() =>
    [
        .. new byte[sizeof(long)], .. Number(SessionMilliseconds), .. new byte[sizeof(long)],
        .. Sized(new byte[PasswordBytes]),
    ];

    /// <summary>Creates a node with one access rule, which allows everything.</summary>
    public static byte[] Create(ReadOnlySpan<byte> path, ReadOnlySpan<byte> value) =>
    [
        .. Number(CreateCode), .. Sized(path), .. Sized(value),
        .. Number(1), .. Number(AllPermissions), .. Sized("world"u8), .. Sized("anyone"u8), .. Number(Persistent),
    ];

    public static byte[] SetData(ReadOnlySpan<byte> path, ReadOnlySpan<byte> value) =>
        [.. Number(SetDataCode), .. Sized(path), .. Sized(value), .. Number(AnyVersion)];

    public static byte[] Sync(ReadOnlySpan<byte> path) => [.. Number(SyncCode), .. Sized(path)];

    public static byte[] GetData(ReadOnlySpan<byte> path) => [.. Number(GetDataCode), .. Sized(path), NoWatch];

    public static byte[] Number(int value)
    {
        byte[] bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }

    private static byte[] Sized(ReadOnlySpan<byte> bytes) => [.. Number(bytes.Length), .. bytes];
}

/// <summary>ZooKeeper's reply to a request.</summary>
/// <param name="Number">The number of the request.</param>
/// <param name="Error">ZooKeeper's error code; 0 for success.</param>
/// <param name="ValueBytes">The size of the value, if the request was <see cref="ZooKeeperMessages.GetData"/>.</param>
internal readonly record struct ZooKeeperReply(int Number, int Error, int ValueBytes)
{
    public const int HeaderBytes = 16;
    public const int NodeExists = -110;
    private const int ErrorOffset = 12;

    public static ZooKeeperReply Read(ReadOnlySpan<byte> frame) => new(
        BinaryPrimitives.ReadInt32BigEndian(frame), BinaryPrimitives.ReadInt32BigEndian(frame[ErrorOffset..]),
        BinaryPrimitives.TryReadInt32BigEndian(frame[HeaderBytes..], out int length) ? length : 0);

    /// <exception cref="BenchException">The request failed.</exception>
    public ZooKeeperReply RequireSuccess() =>
        Error == 0 ? this : throw new BenchException($"ZooKeeper refused a request with error {Error}.");
}
