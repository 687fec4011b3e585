using Orleans.Raft.Core;
using Orleans.Raft.Storage;
using Orleans.Raft.Storage.PostgreSql;

namespace Orleans.Raft.Silo;

/// <summary>The databases of the slots. An operator's commands prepare them, and a silo opens one to host its
/// slot.</summary>
internal sealed class SlotDatabases(IReadOnlyList<Slot> slots)
{
    /// <summary>Opens a slot. A silo that had it open cannot use it any more.</summary>
    public async Task<INodeStorage> OpenAsync(NodeName name, StorageContext context) => await DatabaseStorage.OpenAsync(
        new PostgresSlotDatabase(OptionsOf(Find(name.Value))), new DatabaseStorageOptions
        {
            Scheduler = context.Scheduler,
            Time = context.Time,
            Logger = context.Logger,
            QuotaBytes = (long?)Find(name.Value).QuotaMiB << 20,
        });

    /// <summary>Creates or upgrades the tables of every slot, and says for each slot what was done.</summary>
    /// <exception cref="DatabaseException">The tables of one slot could not be created. The slots before it are
    /// ready.</exception>
    public async IAsyncEnumerable<string> PrepareAsync()
    {
        foreach (Slot slot in slots) yield return await new SlotSchema(OptionsOf(slot)).PrepareAsync(Guid.NewGuid);
    }

    /// <summary>
    /// Accepts the server that a slot's connection string currently points to as the slot's database server.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such slot.</exception>
    public Task<string> AcceptAsync(string name) => new SlotSchema(OptionsOf(Find(name))).AcceptAsync();

    private static PostgresOptions OptionsOf(Slot slot) =>
        new() { ConnectionString = slot.Connection, Slot = slot.Name.Value };

    private Slot Find(string name) => slots.FirstOrDefault(slot => slot.Name.Value == name)
        ?? throw new ArgumentException($"There is no slot {name}; there are "
            + $"{string.Join(", ", slots.Select(slot => slot.Name))}.");
}
