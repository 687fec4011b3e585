using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The keys of one service's staged calls.</summary>
/// <remarks>
/// A waiting call has the key <c>BUCKET/!calls/INCARNATION/TARGET/NUMBER</c>. It sorts between the guard of its
/// sender's bucket and the sender's state. Every write of that state needs both, so the call adds no group to it.
/// In their column family, only histories lie among the calls, so a search for calls reads no states.
/// </remarks>
/// <param name="Service">As a part of a key.</param>
internal readonly record struct CallKeys(string Service)
{
    public const string Root = ProviderKeys.Root + "calls/";

    /// <summary>Has the waiting calls.</summary>
    public const ColumnFamily Family = HistoryKey.Family;

    /// <summary>Has the senders' counters and the targets' marks, which stay for ever.</summary>
    public const ColumnFamily CounterFamily = CallReceipt.Family;

    private const int NumberLength = 16;

    /// <summary>The prefix of the rows that name the state beside which a grain type's calls are stored.</summary>
    public string Places => $"{Root}{Service}/places/";

    public string DeadLetters => $"{Root}{Service}/dead/";

    /// <summary>The outbox of the dead letters that an operator has sent again.</summary>
    public string Repeated => $"{Root}{Service}/repeated/{HistoryKey.CallsPart}/";

    public static byte[] PlaceOf(StateKind kind) =>
        ProviderKeys.Encode(new CallKeys(kind.Service).Places + kind.Type);

    /// <summary>The start of the keys of the waiting calls of all grains in a bucket.</summary>
    public static string OutboxOf(StateAddress place) =>
        $"{place.Kind.Prefix}{place.Bucket:x3}/{HistoryKey.CallsPart}/";

    public static byte[] CounterOf(StateAddress place) => ProviderKeys.Encode($"{place.Path}/sent");

    /// <summary>
    /// Whether a row is a sender's counter. An import must not take one back, because the targets would take the next
    /// calls for duplicates. A sender without a counter begins a new incarnation.
    /// </summary>
    public static bool IsCounter(ColumnFamily family, ReadOnlySpan<byte> key) => family == CounterFamily
        && key.StartsWith("~orleans/grains/"u8) && key.EndsWith("/sent"u8) && key.Count((byte)'/') == 8;

    public static byte[] MarkOf(StateAddress place, Guid incarnation) =>
        ProviderKeys.Encode($"{place.Path}/heard/{incarnation:N}");

    /// <summary>The start of the keys of one sender's calls to one target.</summary>
    public static string LineOf(string outbox, StagedCall call) =>
        $"{outbox}{call.Incarnation:N}/{call.Target.Part}/";

    public static byte[] Of(string line, long number) => ProviderKeys.Encode($"{line}{number:x16}");

    /// <summary>The keys of the same sender's earlier calls to the same target.</summary>
    public static KeyRange Before(byte[] key) => new(key.AsMemory(..^NumberLength), key);

    /// <exception cref="InvalidDataException">It is not the key of a waiting call.</exception>
    public static (string Line, long Number) Parse(ReadOnlyMemory<byte> key)
    {
        ReadOnlySpan<byte> digits = key.Span[Math.Max(0, key.Length - NumberLength)..];
        bool isNumber = long.TryParse(
            digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long number);
        return isNumber && digits.Length == NumberLength && number > 0
            ? (ProviderKeys.Describe(key[..^NumberLength]), number)
            : throw RowFormat.Unreadable(key);
    }
}
