using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <summary>A chain of backups in memory. Each new one is compared with a full backup of the same moment.</summary>
internal sealed class ImageChain
{
    private const int MostLinks = 12;

    private readonly List<(BackupRow[] Rows, IReadOnlyList<BackupSection> Sections)> _links = [];
    private ulong? _last;

    /// <summary>The rows and deletions of the last backup alone.</summary>
    public IReadOnlyList<BackupRow> Moved => _links[^1].Rows;

    /// <summary>How many backups held only changes.</summary>
    public int Extensions { get; private set; }

    /// <summary>Adds a backup of an image. A failure leaves the chain as it was.</summary>
    /// <returns>All rows of the image, and how the chain differs from them; null if it does not.</returns>
    public async Task<(BackupRow[] Rows, string? Difference)> AddAsync(ClusterImage image)
    {
        image.IsReadAgain = true;
        BackupRow[] all = await image.ReadAsync().ToArrayAsync();
        if (_last is { } earlier && _links.Count < MostLinks && await image.FindChangesAsync(earlier) is { } changes)
        {
            _links.Add((await changes.ReadAsync().ToArrayAsync(), changes.Sections));
            if (changes.AreMostKnown) Extensions++;
        }
        else
        {
            _links.Clear();
            _links.Add((all, [new BackupSection(default, null)]));
        }
        _last = image.Id;
        string[] expected = Array.ConvertAll(all, Describe);
        string[] restored = await BackupChain.MergeAsync([.. _links.Select(link =>
            new BackupLink(BackupRows.InPages(link.Rows.ToAsyncEnumerable()), link.Sections))])
            .SelectMany(page => page).Select(Describe).ToArrayAsync();
        return (all, restored.SequenceEqual(expected) ? null : "a chain of backups differs from a full one: it lacks "
            + $"[{string.Join(", ", expected.Except(restored))}] and has [{string.Join(", ", restored.Except(expected))}]");
    }

    private static string Describe(BackupRow row) => $"{row.Family} {Encoding.Latin1.GetString(row.Key.Span)}="
        + $"{Encoding.Latin1.GetString(row.Value.Span)} v{row.Version} {row.TimeToLiveMilliseconds} ms";
}
