namespace Orleans.Raft.Bench;

/// <summary>Stops everything that a measurement has started.</summary>
internal static class Disposal
{
    /// <summary>Disposes of all parts, one after the other, even if some fail.</summary>
    /// <exception cref="AggregateException">Some parts failed.</exception>
    public static async ValueTask AllAsync(IEnumerable<IAsyncDisposable?> parts)
    {
        var failures = new List<Exception>();
        foreach (IAsyncDisposable? part in parts)
        {
            try
            {
                if (part is not null) await part.DisposeAsync();
            }
#pragma warning disable CA1031 // The exception is rethrown after the other parts have been disposed of.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                failures.Add(failure);
            }
        }
        if (failures.Count > 0) throw new AggregateException(failures);
    }
}
