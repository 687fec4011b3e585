namespace Orleans.Raft.Backups.S3;

/// <summary>
/// The sizes of an upload's parts. Cloudflare R2 needs one size for all but the last, and an object can have only
/// 10,000 parts. So the size is chosen for twice the expected length. Parts grow only if the object exceeds that.
/// </summary>
/// <param name="ExpectedBytes">The longest object so far.</param>
internal readonly record struct PartSizes(long ExpectedBytes)
{
    public const int MostParts = 10_000, StepBytes = 8 << 20;

    private const int EqualParts = 5_000, PartsPerStep = 32;

    /// <summary>One part is held in memory. Parts of up to this many steps hold more than 1.6 TiB.</summary>
    private const int MostSteps = 56;

    /// <param name="earlierParts">How many parts have been sent.</param>
    public int After(int earlierParts)
    {
        long steps = Math.Max(ExpectedBytes / (EqualParts / 2) / StepBytes, (earlierParts - EqualParts) / PartsPerStep);
        return StepBytes * (int)Math.Min(1 + steps, MostSteps);
    }
}
