using System.Buffers;
using System.IO.Pipelines;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Tells a client that runs none of our code why the gateway refuses it. Such a client cannot read a greeting, and
/// the only text from a gateway that Orleans reports is an unexpected cluster id. So the reason takes the id's place.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Our own clients begin with the same bytes if they have no token, and would take that answer for another cluster.
/// So each client gets a greeting first, and the two answers take turns. Orleans retries after 1.5 seconds.
/// </remarks>
internal sealed class PlainClientAdvice(Serializer serializer)
{
    public const string Text = "a client needs the package Orleans.Raft.Client for TLS and tokens";

    // The hashes of the preambles whose last answer was a greeting. A preamble has its client's random id. It is not
    // parsed, because its sender is not admitted. If two clients share a slot, they only get more greetings.
    private readonly int[] _greeted = new int[4096];

    /// <param name="connection">Nothing of the client's preamble has been consumed.</param>
    /// <returns>False if nothing was sent, because the client should get a greeting.</returns>
    public async Task<bool> TrySendAsync(IDuplexPipe connection, string why)
    {
        if (HashOfPreamble(connection.Input) is not { } hash) return false;
        uint slot = (uint)hash % (uint)_greeted.Length;
        if (Interlocked.Exchange(ref _greeted[slot], hash) != hash) return false;
        Volatile.Write(ref _greeted[slot], 0);
        string text = $"This is not a cluster id, but the silo's refusal: {why}; {Text}. "
            + "Call AddOrleansRaftClient, and see docs/operate/security.md.";
        if (OrleansPreamble.WithClusterId(text, serializer) is not { } preamble) return false;
        await connection.Output.WriteAsync(preamble);
        return true;
    }

    /// <summary>Null if the bytes that have arrived are not a whole preamble. Orleans sends it in one piece.</summary>
    private static int? HashOfPreamble(PipeReader input)
    {
        if (!input.TryRead(out ReadResult read)) return null;
        var hash = default(HashCode);
        bool isWhole = OrleansPreamble.IsWhole(read.Buffer);
        if (isWhole) hash.AddBytes(read.Buffer.ToArray());
        input.AdvanceTo(read.Buffer.Start);
        return isWhole ? hash.ToHashCode() : null;
    }
}
