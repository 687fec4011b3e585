using System.Net;

namespace Orleans.Raft.Common;

/// <summary>A DNS name that may stand for many seeds, and for others from one moment to the next.</summary>
/// <param name="Resolve">As <see cref="HostNames.Resolve"/>.</param>
internal sealed record SharedName(HostAddress Name, Func<string, IPAddress[]> Resolve)
{
    /// <summary>Null unless the list consists of one name. A list of several names has one for each seed.</summary>
    public static SharedName? Of(IReadOnlyList<HostAddress> seeds, Func<string, IPAddress[]> resolve) =>
        seeds is [{ Host: not "localhost" } only] && !IPAddress.TryParse(only.Host, out _) ? new(only, resolve) : null;

    public HostAddress[] Find() =>
        [.. Resolve(Name.Host).Select(address => new HostAddress(address.ToString(), Name.Port)).Distinct()];
}
