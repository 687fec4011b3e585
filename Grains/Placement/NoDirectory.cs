using Orleans.GrainDirectory;

namespace Orleans.Raft.Grains;

/// <summary>
/// A grain directory that stores nothing, for grains whose key determines their silo. With the default directory, a
/// lookup would stall if the silo that owned the relevant directory partition had just died.
/// </summary>
internal sealed class NoDirectory : IGrainDirectory
{
    public const string Name = "orleans-raft-none";

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
