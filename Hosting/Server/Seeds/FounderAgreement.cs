using System.Text;
using Orleans.Raft.Common;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Chooses the founders among the empty seeds behind a shared name, although each may get other answers from DNS. The
/// seed whose name sorts first proposes them once all seeds see each other. Every seed then promises durably to form a
/// group with these founders only, and the group forms when all seeds have made that promise.
/// </summary>
/// <remarks>
/// Invariant: a seed makes one promise in its life. Two groups can therefore form only among two sets of seeds that
/// have no seed in common and know nothing of each other.
/// </remarks>
internal sealed class FounderAgreement(SeedSettings settings, string self, SeedLinks links)
{
    private const string FileName = "founders";

    private volatile string[]? _promise;

    /// <inheritdoc cref="SeedHello.Founders"/>
    public string[]? Promise => _promise;

    /// <summary>Why no group forms yet, as of the last call of <see cref="AgreeAsync"/>.</summary>
    public string Obstacle { get; private set; } = "";

    public async Task LoadAsync()
    {
        string file = Path.Combine(settings.Directory, FileName);
        if (File.Exists(file)) _promise = await File.ReadAllLinesAsync(file);
    }

    /// <summary>Takes the next step. The caller has found that every listed seed answers and is empty.</summary>
    /// <returns>The founders, once all seeds have promised them; else null.</returns>
    public async Task<string[]?> AgreeAsync()
    {
        IReadOnlyList<SeedContact> seeds = links.Contacts;
        if (settings.FirstSilos is not { } count)
            return Wait("No seed behind the name has a cluster. To form a new one, set OrleansRaft:FirstSilos to " +
                "the number of its first silos.");
        if (!links.IsResolved) return Wait("The name of the seeds has no address yet.");
        if (_promise is { } own)
        {
            bool isAgreed = seeds.All(seed => seed.Hello.Founders?.SequenceEqual(own) == true)
                && own.All(founder => seeds.Any(seed => seed.Node == founder));
            return isAgreed ? own : Wait($"Not all seeds have agreed on the first silos {string.Join(", ", own)}. " +
                "If one of these has lost its directory, start all silos again with empty ones.");
        }
        if (seeds.FirstOrDefault(seed => seed.Hello.Founders is { Length: > 0 }) is { } promised)
            await PromiseAsync(promised.Hello.Founders!);
        else if (MayPropose(seeds, count)) await ProposeAsync(count);
        return Wait($"{seeds.Count} silo(s) behind the name answer, and FirstSilos is {count}.");
    }

    private string[]? Wait(string obstacle)
    {
        Obstacle = obstacle;
        return null;
    }

    private bool MayPropose(IReadOnlyList<SeedContact> seeds, int count)
    {
        HashSet<string> known = [.. seeds.Select(seed => seed.Node)];
        return seeds.Count >= count && seeds[0].Node == self && seeds.All(seed =>
            (seed.Node == self || seed.Hello.Founders is null) && known.SetEquals(seed.Hello.Addresses.Keys));
    }

    private async Task ProposeAsync(int count)
    {
        // Announce the proposal first, and look again. A seed that arrives meanwhile then either is seen here, or sees
        // the announcement and proposes nothing itself.
        Interlocked.Exchange(ref _promise, []);
        IReadOnlyList<SeedContact> seeds = links.Contacts;
        if (MayPropose(seeds, count)) await PromiseAsync([.. seeds.Take(count).Select(seed => seed.Node)]);
        else _promise = null;
    }

    private async Task PromiseAsync(string[] founders)
    {
        await using var disk = new LocalDisk(settings.Directory);
        await using (IDiskFile file = await disk.OpenAsync($"{FileName}.tmp", create: true))
            await file.WriteAndFlushAsync(0, Encoding.UTF8.GetBytes(string.Join('\n', founders)));
        await disk.RenameAsync($"{FileName}.tmp", FileName);
        await disk.FlushDirectoryAsync("");
        _promise = founders;
    }
}
