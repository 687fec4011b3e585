namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A grain reference that names the services of the client or silo that has made it.</summary>
internal abstract class HostedReference(GrainReferenceShared shared, IdSpan key) : GrainReference(shared, key)
{
    public IServiceProvider Services { get; } = shared.ServiceProvider;
}
