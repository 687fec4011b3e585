using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web.Tests;

/// <summary>A state with a history.</summary>
[GenerateSerializer]
public sealed record Draft
{
    [Id(0)]
    public string? Title { get; init; }

    [Id(1)]
    public long Rank { get; init; }

    [Id(2)]
    public List<string> Tags { get; init; } = [];

    [Id(3)]
    public Dictionary<string, int> Votes { get; init; } = [];
}

public interface IDraftGrain : IGrainWithStringKey
{
    /// <summary>Writes each in turn, and returns their versions. Null clears the state.</summary>
    Task<long[]> Write(params Draft?[] drafts);
}

public sealed class DraftGrain([PersistentState("draft")] IPersistentState<Draft> state) : Grain, IDraftGrain
{
    public async Task<long[]> Write(params Draft?[] drafts)
    {
        List<long> versions = [];
        await state.ReadStateAsync();
        foreach (Draft? draft in drafts)
        {
            if (draft is not null) state.State = draft;
            await (draft is null ? state.ClearStateAsync() : state.WriteStateAsync());
            versions.Add(RecordVersion.Parse(state.Etag).Number);
        }
        return [.. versions];
    }
}
