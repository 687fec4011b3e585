using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.Common;

/// <summary>One silo's entry in a membership table, as it is stored.</summary>
internal sealed class MembershipRow
{
    public string Address { get; set; } = "";

    public string Etag { get; set; } = "";

    public SiloStatus Status { get; set; }

    public string SiloName { get; set; } = "";

    public string HostName { get; set; } = "";

    public string? RoleName { get; set; }

    public int ProxyPort { get; set; }

    public int UpdateZone { get; set; }

    public int FaultZone { get; set; }

    public DateTime StartTime { get; set; }

    public DateTime IAmAliveTime { get; set; }

    public List<Suspicion> Suspicions { get; set; } = [];

    public static MembershipRow Of(MembershipEntry entry, string etag) => new()
    {
        Address = entry.SiloAddress.ToParsableString(),
        Etag = etag,
        Status = entry.Status,
        SiloName = entry.SiloName,
        HostName = entry.HostName,
        RoleName = entry.RoleName,
        ProxyPort = entry.ProxyPort,
        UpdateZone = entry.UpdateZone,
        FaultZone = entry.FaultZone,
        StartTime = entry.StartTime,
        IAmAliveTime = entry.IAmAliveTime,
        Suspicions = [.. (entry.SuspectTimes ?? [])
            .Select(s => new Suspicion { By = s.Item1.ToParsableString(), At = s.Item2 })],
    };

    /// <summary>Whether a text is a silo's address. Orleans' own parser throws one of several exceptions if it is
    /// not.</summary>
    public static bool IsSilo(string text)
    {
        try
        {
            return SiloAddress.FromParsableString(text).ToParsableString() == text;
        }
        catch (Exception failure) when (failure is FormatException or ArgumentException or OverflowException
            or IndexOutOfRangeException)
        {
            return false;
        }
    }

    public static MembershipRow Parse(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize(json, RowJson.Default.MembershipRow)
            ?? throw new InvalidDataException("A row of the membership table is null.");

    public string ToJson() => JsonSerializer.Serialize(this, RowJson.Default.MembershipRow);

    public MembershipEntry ToEntry() => new()
    {
        SiloAddress = SiloAddress.FromParsableString(Address),
        Status = Status,
        SiloName = SiloName,
        HostName = HostName,
        RoleName = RoleName,
        ProxyPort = ProxyPort,
        UpdateZone = UpdateZone,
        FaultZone = FaultZone,
        StartTime = StartTime,
        IAmAliveTime = IAmAliveTime,
        SuspectTimes = [.. Suspicions.Select(s => Tuple.Create(SiloAddress.FromParsableString(s.By), s.At))],
    };
}

/// <summary>One silo's vote that another is dead.</summary>
internal sealed class Suspicion
{
    public string By { get; set; } = "";

    public DateTime At { get; set; }
}

[JsonSerializable(typeof(MembershipRow))]
internal sealed partial class RowJson : JsonSerializerContext;
