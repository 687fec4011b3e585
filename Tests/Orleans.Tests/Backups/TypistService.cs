using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Orleans.Tests;

public interface ITypistService : IGrainService
{
    /// <summary>Makes a call to a grain, and does not wait for its answer.</summary>
    Task BeginRead();

    Task<string> EndRead();
}

/// <summary>A grain service of the application.</summary>
[Reentrant]
public sealed class TypistService(GrainId id, Runtime.Silo silo, ILoggerFactory loggers, IGrainFactory grains)
    : GrainService(id, silo, loggers), ITypistService
{
    private Task<string> _read = Task.FromResult("");

    public Task BeginRead()
    {
        _read = grains.GetGrain<IDraftGrain>(0).Type("");
        return Task.CompletedTask;
    }

    public Task<string> EndRead() => _read;
}

internal sealed class Typists(IServiceProvider services) : GrainServiceClient<ITypistService>(services)
{
    public ITypistService Of(SiloAddress silo) => GetGrainService(silo);
}
