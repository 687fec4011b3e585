using System.Text.Json;
using Orleans.Raft.Common;

namespace Orleans.Raft.Silo;

/// <summary>The content of a membership file.</summary>
internal sealed class MembershipFile
{
    public int Version { get; set; }

    /// <summary>A counter that grows with every change. Etags are taken from it.</summary>
    public long Changes { get; set; }

    public string VersionEtag { get; set; } = "0";

    public List<MembershipRow> Rows { get; set; } = [];

    /// <exception cref="JsonException">The text is not JSON, or has other properties or types.</exception>
    /// <exception cref="InvalidDataException">A row does not describe a silo.</exception>
    public static MembershipFile Parse(ReadOnlySpan<byte> json)
    {
        MembershipFile file = JsonSerializer.Deserialize<MembershipFile>(json, Format)
            ?? throw new InvalidDataException("The file holds null.");
        for (int i = 0; i < file.Rows.Count; i++)
        {
            if (file.Rows[i] is not { } row || !Enum.IsDefined(row.Status) || !MembershipRow.IsSilo(row.Address)
                || row.Suspicions.Any(suspicion => suspicion is null || !MembershipRow.IsSilo(suspicion.By)))
                throw new InvalidDataException($"Row {i + 1} does not describe a silo.");
        }
        return file;
    }

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this, Format);

    public MembershipTableData ReadAll() => ToTable(Rows);

    public MembershipTableData ReadRow(SiloAddress silo) => ToTable(Find(silo) is { } row ? [row] : []);

    /// <returns>False if the table has another version or already has the silo. Nothing is changed then.</returns>
    public bool Insert(MembershipEntry entry, TableVersion version)
    {
        if (VersionEtag != version.VersionEtag || Find(entry.SiloAddress) is not null) return false;
        Rows.Add(MembershipRow.Of(entry, NextEtag()));
        Advance(version);
        return true;
    }

    /// <returns>False if the row is missing, or the table or the row has another version. Nothing is changed
    /// then.</returns>
    public bool Update(MembershipEntry entry, string etag, TableVersion version)
    {
        if (VersionEtag != version.VersionEtag || Find(entry.SiloAddress) is not { } row || row.Etag != etag) return false;
        Rows[Rows.IndexOf(row)] = MembershipRow.Of(entry, NextEtag());
        Advance(version);
        return true;
    }

    /// <summary>Changes only the time. Orleans requires that the version and the etags stay as they are.</summary>
    /// <returns>Whether there is such a row.</returns>
    public bool UpdateIAmAlive(MembershipEntry entry)
    {
        if (Find(entry.SiloAddress) is not { } row) return false;
        row.IAmAliveTime = entry.IAmAliveTime;
        return true;
    }

    /// <returns>Whether any row was removed.</returns>
    public bool RemoveDefunct(DateTimeOffset before) => Rows.RemoveAll(row => row.ToEntry().IsDefunct(before)) > 0;

    private string NextEtag() => (++Changes).ToString();

    private void Advance(TableVersion version)
    {
        Version = version.Version;
        VersionEtag = NextEtag();
    }

    private MembershipRow? Find(SiloAddress silo)
    {
        string address = silo.ToParsableString();
        return Rows.Find(r => r.Address == address);
    }

    private MembershipTableData ToTable(IEnumerable<MembershipRow> rows) =>
        new([.. rows.Select(r => Tuple.Create(r.ToEntry(), r.Etag))], new TableVersion(Version, VersionEtag));

    private static readonly JsonSerializerOptions Format = new()
    {
        WriteIndented = true,
        RespectNullableAnnotations = true,
    };
}
