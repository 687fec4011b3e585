namespace Orleans.Raft.OldData.Tests;

/// <summary>Data that an application writes through Orleans' providers.</summary>
internal abstract class ApplicationPart(string since) : SamplePart(since)
{
    public abstract void Configure(ISiloBuilder silo);

    /// <param name="round">Any new name adds data, and changes some that exists.</param>
    public abstract Task WriteAsync(IServiceProvider silo, string round);

    /// <summary>Adds a line for each thing that it reads.</summary>
    public abstract Task DescribeAsync(IServiceProvider silo, List<string> lines);
}
