using System.Globalization;
using System.Text;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Rules by which the bridge silently drops packets. Hosts can still resolve each other's hardware addresses, just as a
/// router between them would still answer. Otherwise a sender would soon learn that there is no route.
/// </summary>
/// <param name="table">The nft table. It holds only these rules.</param>
internal sealed class CutRules(string table)
{
    private readonly List<string> _rules = [];

    /// <summary>Drops all packets from one set of ports to another.</summary>
    public CutRules Cut(IEnumerable<string> from, IEnumerable<string> to)
    {
        _rules.Add($"iifname {Set(from)} oifname {Set(to)} drop");
        return this;
    }

    /// <summary>Drops a percentage of the packets between the given ports and all others.</summary>
    public CutRules Lose(IEnumerable<string> ports, int percent)
    {
        string random = string.Create(CultureInfo.InvariantCulture, $"numgen random mod 100 < {percent} drop");
        string set = Set(ports);
        _rules.Add($"iifname {set} {random}");
        _rules.Add($"oifname {set} {random}");
        return this;
    }

    /// <summary>The rules as a file for nft, which applies it atomically.</summary>
    public override string ToString()
    {
        var text = new StringBuilder($"table bridge {table}\ndelete table bridge {table}\n");
        text.Append($"table bridge {table} {{\nchain forward {{\ntype filter hook forward priority 0; policy accept;\n")
            .Append("ether type arp accept\nicmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept\n");
        foreach (string rule in _rules) text.Append(rule).Append('\n');
        return text.Append("}\n}\n").ToString();
    }

    private static string Set(IEnumerable<string> ports) =>
        $"{{ {string.Join(", ", ports.Select(port => $"\"{port}\""))} }}";
}
