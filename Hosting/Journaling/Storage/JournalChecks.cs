using System.Collections.Concurrent;
using Orleans.Journaling;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Journaling;

/// <summary>Keeps a build from misreading a journal's values, and from erasing members that it lacks. Thread-safe.
/// </summary>
/// <param name="provider">The name of the journals' storage.</param>
internal sealed class JournalChecks(string provider, SiloStates states, ITypeCheck types, BuildRecord build,
    JournalFormat format, GrainClassMap classes) : IJournalChecks
{
    private readonly ConcurrentDictionary<string, StoredRoot[]> _rootsByGrainType = new();

    /// <summary>A grain can activate before the checks of its silo's start have run. Jobs begin only after them.
    /// </summary>
    public async Task BeforeReadAsync(JournalId journal, CancellationToken token)
    {
        if (RaftJournals.HasJobs(journal)) return;
        await states.Moves.RequireNoOtherAsync(ElsewhereRow.Journals + provider, token);
        await types.RequirePassedAsync(token);
    }

    /// <summary>A newer build records its members before it writes them, so after the read this silo finds them.
    /// </summary>
    public async Task AfterReadAsync(JournalId journal, CancellationToken token)
    {
        foreach (StoredRoot root in RootsOf(journal))
        {
            await types.RequireReadableAsync(root with { IsRewritten = false }, token);
            await types.RefreshAsync(root, token);
        }
    }

    public async Task BeforeWriteAsync(JournalId journal, CancellationToken token)
    {
        await build.RequireStoredAsync(token);
        foreach (StoredRoot root in RootsOf(journal)) await types.RequireWritableAsync(root, token);
    }

    /// <summary>The id of a grain's journal is the text of the grain's id.</summary>
    private StoredRoot[] RootsOf(JournalId journal) => RaftJournals.HasJobs(journal)
        ? []
        : _rootsByGrainType.GetOrAdd(journal.Value.Split('/')[0], FindRoots);

    private StoredRoot[] FindRoots(string grainType)
    {
        if (grainType == "" || !classes.TryGetGrainClass(GrainType.Create(grainType), out Type? grain)) return [];
        return [.. DurableStates.ValuesOf(grain).Distinct()
            .Select(type => new StoredRoot(type, format.Format, IsRewritten: true))];
    }
}
