namespace Orleans.Raft.Extensions;

/// <summary>The rows about one provider's move into the store or out of it.</summary>
/// <remarks>Both names are already escaped by <see cref="ProviderKeys.Part(string)"/>.</remarks>
internal readonly record struct MoveKeys(string Service, string Provider)
{
    /// <summary>The row that says how far the move has come.</summary>
    public byte[] Stage => Of("stage");

    /// <summary>The row that says that the states move out, so that changes must reach both sides.</summary>
    public byte[] Mirrors => Of("mirrors");

    /// <summary>Present once a silo has had the move in for this storage's states.</summary>
    public byte[] MovesStates => Of("with/states");

    /// <summary>Present once a silo has had the move in for the reminders. Only the default storage has this row.</summary>
    public byte[] MovesReminders => Of("with/reminders");

    /// <summary>Present if the application has said that the silos without the move never use the provider.</summary>
    public byte[] Partial => Of("partial");

    /// <summary>Names silos that have run without the move since the last copy began.</summary>
    public byte[] Outsiders => Of("outsiders");

    /// <summary>Like <see cref="Partial"/>, for a move out, which may follow a move in.</summary>
    public byte[] PartialOut => Of("partial-out");

    /// <summary>Present once a silo has run with only the other provider during a move out.</summary>
    public byte[] Left => Of("left");

    /// <summary>Like <see cref="Left"/>, for the reminders.</summary>
    public byte[] LeftReminders => Of("left-reminders");

    public byte[] Of(string row) => ProviderKeys.Encode($"{ProviderKeys.Root}moves/{Service}/{Provider}/{row}");
}
