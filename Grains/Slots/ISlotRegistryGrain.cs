namespace Orleans.Raft.Grains;

/// <summary>
/// Keeps the table of which silo holds which slot. The grain key is the name of the silo on which the grain runs. Only
/// one registry is in charge of the table: the one on the silo whose name sorts first.
/// </summary>
[Alias("Orleans.Raft.ISlotRegistryGrain")]
internal interface ISlotRegistryGrain : IGrainWithStringKey
{
    /// <summary>
    /// Registers a silo as willing to host slots, and waits for a table newer than version <paramref name="seen"/>.
    /// Returns null if the table does not change for a few seconds, or if another silo is in charge of it. A silo that
    /// calls this in a loop learns of every change.
    /// </summary>
    [Alias("WaitForTable"), ResponseTimeout("00:00:05")]
    Task<SlotTable?> WaitForTable(SlotCandidate candidate, long seen);

    /// <summary>Reports that a silo has stopped a slot that it was asked to release. Idempotent.</summary>
    /// <param name="number">The <see cref="SlotRow.Number"/> of the row that requested the release.</param>
    [Alias("Release"), ResponseTimeout("00:00:03")]
    Task Release(string slot, long number);

    /// <summary>Says that a silo has stopped all its slots and accepts no new ones.</summary>
    [Alias("Leave"), ResponseTimeout("00:00:03")]
    Task Leave(SlotHolder silo);
}
