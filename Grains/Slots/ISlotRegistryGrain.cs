namespace Orleans.Raft.Grains;

/// <summary>Keeps the table of which silo holds which slot. Its key is the name of the silo that it is on. Only the
/// registry on the silo whose name sorts first has the table.</summary>
[Alias("Orleans.Raft.ISlotRegistryGrain")]
internal interface ISlotRegistryGrain : IGrainWithStringKey
{
    /// <summary>Says that a silo takes slots, and waits for a newer table than version <paramref name="seen"/>. Null if
    /// there is none for some seconds, or if another silo keeps the table. A silo that calls this in a loop learns of
    /// every change.</summary>
    [Alias("WaitForTable"), ResponseTimeout("00:00:05")]
    Task<SlotTable?> WaitForTable(SlotCandidate candidate, long seen);

    /// <summary>Says that a silo has stopped a slot that it had to release. May be repeated.</summary>
    /// <param name="number">The <see cref="SlotRow.Number"/> of the row that asked for it.</param>
    [Alias("Release"), ResponseTimeout("00:00:03")]
    Task Release(string slot, long number);

    /// <summary>Says that a silo has stopped all its slots and accepts no new ones.</summary>
    [Alias("Leave"), ResponseTimeout("00:00:03")]
    Task Leave(SlotHolder silo);
}
