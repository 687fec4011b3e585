using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>A grain that is called once, and leaves nothing behind in the store.</summary>
internal interface IVisitorGrain : IGrainWithGuidKey
{
    /// <summary>Writes a large state twice, follows a key with a view, removes both, and deactivates.</summary>
    Task Visit();
}

[GenerateSerializer]
internal sealed class VisitorState
{
    [Id(0)]
    public string Text { get; set; } = "";
}

internal sealed class VisitorGrain([PersistentState("visitor")] IPersistentState<VisitorState> state,
    IKeyValueStore store) : Grain, IVisitorGrain
{
    public async Task Visit()
    {
        // The silo remembers a state of this size, and sends the second write as a patch.
        state.State.Text = new string('x', 20_000);
        await state.WriteStateAsync();
        state.State.Text += "y";
        await state.WriteStateAsync();

        string key = $"visitors/{this.GetPrimaryKey()}";
        await using (StoreView<int> view = await store.OpenViewAsync<int>(KeyRange.Prefix(key)))
        {
            await store.PutJsonAsync(key, 1);
            for (ViewSnapshot<int>? rows = null; rows?.GetValueOrDefault(key) != 1;)
                rows = await view.WaitForChangeAsync(rows);
        }
        await store.DeleteAsync(key);
        await state.ClearStateAsync();
        DeactivateOnIdle();
    }
}
