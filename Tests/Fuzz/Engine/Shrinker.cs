namespace Orleans.Raft.Fuzz;

/// <summary>Shortens a failing input, within a few thousand tries.</summary>
internal static class Shrinker
{
    private const int MaxTries = 4_000;

    /// <summary>Removes blocks as long as the same kind of failure remains.</summary>
    public static byte[] Shrink(FuzzCase found, Exception failure)
    {
        // An input with a flipped bit is checked against its original, so it cannot be shortened.
        if (found.Original is not null) return found.Input;
        byte[] best = found.Input;
        int tries = 0;
        for (int length = Math.Max(1, best.Length / 2); tries < MaxTries; length /= 2)
        {
            for (int at = 0; at < best.Length && tries < MaxTries; tries++)
            {
                byte[] shorter = [.. best[..at], .. best[Math.Min(best.Length, at + length)..]];
                if (FailsLike(failure, found with { Input = found.Target.Repair(shorter) })) best = shorter;
                else at += length;
            }
            if (length <= 1) break;
        }
        byte[] repaired = found.Target.Repair(best);
        return FailsLike(failure, found with { Input = repaired }) ? repaired : found.Input;
    }

    private static bool FailsLike(Exception failure, FuzzCase candidate)
    {
        try
        {
            candidate.Run();
            return false;
        }
        catch (Exception other) when (other.GetType() == failure.GetType())
        {
            return true;
        }
        catch (Exception)
        {
            return false; // This is a different failure, which a separate run would find.
        }
    }
}
