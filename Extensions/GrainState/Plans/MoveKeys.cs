namespace Orleans.Raft.Extensions;

/// <summary>The rows about one provider's move into the store or out of it.</summary>
/// <remarks>Both names are already escaped by <see cref="ProviderKeys.Part(string)"/>.</remarks>
internal readonly record struct MoveKeys(string Service, string Provider)
{
    /// <summary>The row that says how far the move has come.</summary>
    public byte[] Stage => Of("stage");

    /// <summary>The row that says that the states move out, so that changes must reach both sides.</summary>
    public byte[] Mirrors => Of("mirrors");

    public byte[] Of(string row) => ProviderKeys.Encode($"{ProviderKeys.Root}moves/{Service}/{Provider}/{row}");
}
