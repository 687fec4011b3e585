using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace Orleans.Raft.Grains;

/// <summary>The state that the registry keeps in its grain storage.</summary>
[GenerateSerializer, Alias("Orleans.Raft.SlotRegistryState")]
internal sealed class SlotRegistryState
{
    /// <summary>
    /// Null until a table is written. It must not begin as <see cref="SlotTable.Empty"/>, because Orleans' JSON
    /// serializer fills the object that a property already holds.
    /// </summary>
    [Id(0)]
    public SlotTable? Table { get; set; }
}

/// <summary>The one row of grain storage that the registries of all silos share. A registry cannot write it if another
/// one has changed it since it was read.</summary>
internal sealed class SlotTableStore(IServiceProvider services)
{
    private const string StateName = "slots";

    private static readonly GrainId s_row =
        GrainId.Create(GrainType.Create("slotregistry"), GrainIdKeyExtensions.CreateIntegerKey(0));

    private readonly IGrainStorage _storage =
        services.GetRequiredKeyedService<IGrainStorage>(OrleansRaftOptions.SlotStorage);
    private readonly GrainState<SlotRegistryState> _row = new(new SlotRegistryState());

    public async Task<SlotTable> ReadAsync()
    {
        await _storage.ReadStateAsync(StateName, s_row, _row);
        return _row.State?.Table ?? SlotTable.Empty;
    }

    /// <exception cref="InconsistentStateException">Another registry has written since this one read.</exception>
    public Task WriteAsync(SlotTable table)
    {
        _row.State = new SlotRegistryState { Table = table };
        return _storage.WriteStateAsync(StateName, s_row, _row);
    }
}
