using System.Net;

namespace Orleans.Raft.Bench;

/// <summary>Reads and writes <c>host:port,host:port</c>.</summary>
internal static class EndpointList
{
    /// <exception cref="BenchException">An entry is not a host with a port.</exception>
    public static DnsEndPoint[] Parse(string option, string list) =>
    [
        .. list.Split(',', StringSplitOptions.TrimEntries).Select(text =>
            Uri.TryCreate($"tcp://{text}", UriKind.Absolute, out Uri? address)
            && address is { Port: > 0, UserInfo: "", PathAndQuery: "/", Fragment: "" }
                ? new DnsEndPoint(address.Host, address.Port)
                : throw new BenchException($"{option}: '{text}' is not an endpoint; write host:port.")),
    ];

    public static string Text(DnsEndPoint endpoint) => $"{endpoint.Host}:{endpoint.Port}";

    public static string Format(IEnumerable<DnsEndPoint> endpoints) => string.Join(',', endpoints.Select(Text));
}
