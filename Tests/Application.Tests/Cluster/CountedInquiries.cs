using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;

namespace Orleans.Raft.Application.Tests;

/// <summary>Lets the test wait until a caller has lost its patience with a queue, without a clock.</summary>
internal sealed class CountedInquiries(IAtomicQueues queues, Observations observed) : IAtomicQueues
{
    public static void AddTo(IServiceCollection services, Observations observed) =>
        services.AddSingleton<IAtomicQueues>(new CountedInquiries(new ActivationQueues(), observed));

    public IEnumerable<AtomicEnvelope> ListAttempts(IGrainContext grain)
    {
        AtomicEnvelope[] attempts = [.. queues.ListAttempts(grain)];
        observed.Inquiries.AddOrUpdate(grain.GrainId, 1, (_, count) => count + 1);
        return attempts;
    }
}
