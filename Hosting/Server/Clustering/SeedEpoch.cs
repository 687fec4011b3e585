using System.Globalization;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.Server;

/// <summary>
/// Counts how often the seeds' group was formed anew because most seeds were lost. Each epoch has its own folder, so a
/// seed begins a new epoch empty and nothing is deleted. A seed never returns to an earlier epoch.
/// </summary>
internal sealed class SeedEpoch
{
    private const int TableVersionsPerEpoch = 20_000_000;

    public SeedEpoch(SiloFolder folder, IOptions<OrleansRaftSiloOptions> options)
    {
        Number = Enumerable.Range(0, OrleansRaftSiloOptions.MaxSeedEpoch + 1)
            .LastOrDefault(epoch => epoch == options.Value.SeedEpoch || Path.Exists(FolderOf(epoch)));
        Directory = FolderOf(Number);

        string FolderOf(int epoch) => epoch == 0 ? folder.SeedDirectory
            : string.Create(CultureInfo.InvariantCulture, $"{folder.SeedDirectory}-{epoch}");
    }

    public int Number { get; }

    public string Directory { get; }

    /// <summary>
    /// The initial version of this epoch's membership table, which must exceed the versions of the lost table. Grain
    /// directory entries still carry those old versions, and Orleans treats an unknown silo in an entry as dead only if
    /// the current table's version is higher than the entry's.
    /// </summary>
    public int FirstTableVersion => Number * TableVersionsPerEpoch;
}
