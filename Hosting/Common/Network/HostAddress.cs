using System.Globalization;
using System.Net;

namespace Orleans.Raft.Common;

/// <summary>An IP address or a host name, and a port: <c>10.0.0.1:30000</c>, <c>[::1]:30000</c> or
/// <c>silo-1.example</c>.</summary>
internal sealed record HostAddress(string Host, int Port)
{
    /// <summary>The default port of a gateway.</summary>
    public const int GatewayPort = 30000;

    /// <summary>The default port of a seed.</summary>
    public const int SeedPort = 11110;

    /// <summary>Parses a comma-separated list.</summary>
    /// <exception cref="ArgumentException">A host or a port is invalid; the message names it.</exception>
    public static HostAddress[] ParseGateways(string list) => ParseList(list, "gateway", GatewayPort);

    /// <inheritdoc cref="ParseGateways"/>
    public static HostAddress[] ParseSeeds(string list) => ParseList(list, "seed", SeedPort);

    public override string ToString() => Host.Contains(':', StringComparison.Ordinal)
        ? $"[{Host}]:{Port}"
        : $"{Host}:{Port}";

    /// <summary>Null if the host or the port is invalid.</summary>
    public static HostAddress? Parse(string text, int defaultPort = SeedPort)
    {
        int colon = text.LastIndexOf(':');
        // Colons within brackets belong to an IPv6 address.
        bool hasPort = colon > text.LastIndexOf(']');
        int port = defaultPort;
        bool isPort = !hasPort
            || (int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
                && port is > 0 and <= IPEndPoint.MaxPort);
        string host = hasPort ? text[..colon] : text;
        if (isPort && host is ['[', .. var inner, ']'] && Uri.CheckHostName(inner) == UriHostNameType.IPv6)
            return new HostAddress(inner, port);
        if (isPort && Uri.CheckHostName(host) is UriHostNameType.IPv4 or UriHostNameType.Dns)
            return new HostAddress(host, port);
        return null;
    }

    private static HostAddress[] ParseList(string list, string kind, int port) =>
        [.. list.Split(',', StringSplitOptions.TrimEntries).Select(text => Parse(text, port)
            ?? throw new ArgumentException($"'{text}' is not a {kind}; write a host, or a host and a port, such as "
                + $"silo-1.example, 10.0.0.1:{port} or [2001:db8::1]:{port}."))];
}
