using System.Security.Cryptography;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The data of the features that one release has added. That release and all later ones write it.</summary>
internal abstract class SamplePart(string since)
{
    /// <summary>Everything is written twice: for the snapshots, and then for the end of the log.</summary>
    public static readonly string[] Rounds = ["early", "late"];

    protected static readonly TimeSpan Century = TimeSpan.FromDays(36_500);

    public Version Since { get; } = Version.Parse(since);

    /// <summary>The parts that a release writes, oldest first.</summary>
    public static TPart[] Of<TPart>(string release) where TPart : SamplePart =>
    [
        .. typeof(SamplePart).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(TPart)))
            .Select(type => (TPart)Activator.CreateInstance(type)!)
            .Where(part => part.Since <= Version.Parse(release)).OrderBy(part => part.Since),
    ];

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>Short text as it is, and anything else as its length and hash.</summary>
    protected static string Show(ReadOnlyMemory<byte> bytes) =>
        bytes.Length <= 60 && !bytes.Span.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.ASCII.GetString(bytes.Span)
            : $"({bytes.Length} bytes, {Convert.ToHexString(SHA256.HashData(bytes.Span))[..16]})";
}

/// <summary>Rows that are written with the store's own calls.</summary>
internal abstract class StorePart(string since) : SamplePart(since)
{
    public abstract Task WriteAsync(IKeyValueStore store, string round);

    /// <summary>Adds a line for each thing that it reads. The first part lists the rows of all parts.</summary>
    public virtual Task DescribeAsync(IKeyValueStore store, List<string> lines) => Task.CompletedTask;
}
