using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Runtime.Services;
using Orleans.Services;

namespace Orleans.Raft.Server;

/// <summary>Tells a silo that a debugger has been attached to another one, or has left it.</summary>
[Alias("Orleans.Raft.IDebuggerPeer")]
internal interface IDebuggerPeer : IGrainService
{
    [Alias("SetDebugged"), ResponseTimeout("00:00:03")]
    Task SetDebugged(SiloAddress silo, bool isDebugged);
}

internal sealed class DebuggerPeer(GrainId id, Runtime.Silo silo, ILoggerFactory loggers,
    Late<BreakpointAllowance> allowance)
    : GrainService(id, silo, loggers), IDebuggerPeer
{
    public Task SetDebugged(SiloAddress silo, bool isDebugged)
    {
        allowance.Value.SetDebugged(silo, isDebugged);
        return Task.CompletedTask;
    }
}

/// <summary>Makes references to other silos' <see cref="DebuggerPeer"/>.</summary>
internal sealed class DebuggerPeers(IServiceProvider services) : GrainServiceClient<IDebuggerPeer>(services)
{
    public IDebuggerPeer Of(SiloAddress silo) => GetGrainService(silo);
}
