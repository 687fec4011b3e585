using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>Converts between Orleans' stream ids and their stored form.</summary>
internal static class StreamNames
{
    public static StreamName ToName(this StreamId stream) =>
        new(Encoding.Latin1.GetString(stream.Namespace.Span), Encoding.Latin1.GetString(stream.Key.Span));

    public static StreamId ToId(this StreamName stream) =>
        StreamId.Create(Encoding.Latin1.GetBytes(stream.Namespace), Encoding.Latin1.GetBytes(stream.Key));
}
