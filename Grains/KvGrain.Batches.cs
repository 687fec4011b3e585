using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <content>The calls of the client library.</content>
internal sealed partial class KvGrain : IBundleGrain, IWitnessGrain
{
    /// <summary>A call testifies for at most this many groups, so that it cannot hold up the node loop.</summary>
    internal const int MostWitnesses = 4096;

    public async Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch)
    {
        // A client has one batch in flight for each group, so its small ones cannot pile up.
        bool isLarge = batch?.Length > CallMemory.SmallBytes;
        using CallMemory.Share? share = isLarge ? store.Memory.TryReserve(batch!.Length) : null;
        return ToMessage(isLarge && share is null
            ? CallMemory.Busy
            : await store.ExecuteAsync(new GroupId(group), GroupRequest.FromWire(kind, batch)));
    }

    public Task<BundleReplyMessage> ExecuteMany(byte kind, uint[] groups, byte[][] batches) =>
        RunOnLoopAsync(batches, () => store.Bundles.ExecuteAsync(kind, groups, batches));

    public Task<WitnessReplyMessage> ReadAndTestify(uint[] groups, byte[][] batches, uint[] askedAbout) =>
        RunOnLoopAsync(batches, () => store.Bundles.ReadAsync(groups, batches, Testify(askedAbout)));

    private Task<T> RunOnLoopAsync<T>(byte[][]? batches, Func<Task<T>> bundle)
    {
        long bytes = 0;
        foreach (byte[]? batch in batches ?? []) bytes += batch?.Length ?? 0;
        return bytes > CallMemory.SmallBytes ? RunLargeAsync(bytes, bundle) : RunOnLoopAsync(bundle);
    }

    private async Task<T> RunLargeAsync<T>(long bytes, Func<Task<T>> bundle)
    {
        using CallMemory.Share share =
            store.Memory.TryReserve(bytes) ?? throw new KvGrainException("Unavailable", CallMemory.WhyRefused);
        return await RunOnLoopAsync(bundle);
    }

    // A bundle runs on the node loop, so that all batches are delivered before any of their replicas runs. The batches
    // then share network frames and a disk flush.
    private Task<T> RunOnLoopAsync<T>(Func<Task<T>> bundle) =>
        Task.Factory.StartNew(bundle, CancellationToken.None, TaskCreationOptions.DenyChildAttach, nodes.Loop).Unwrap();

    private WitnessMessage[] Testify(uint[]? askedAbout)
    {
        List<WitnessMessage> witnesses = [];
        foreach (uint group in (askedAbout ?? []).Take(MostWitnesses))
        {
            if (nodes.FindReplica(new GroupId(group))?.Replica.Testify() is var (replica, term, leader))
                witnesses.Add(new WitnessMessage(group, replica.Value, term.Value, leader.Value));
        }
        return [.. witnesses];
    }

    public async Task<GroupReplyMessage> Collect(Guid ticket, int place) =>
        ticket == GatewayProbe.Ticket ? Probe() : ToMessage(await store.Bundles.CollectAsync(ticket, place));

    /// <summary>Answers a <see cref="GatewayProbe"/>.</summary>
    private GroupReplyMessage Probe() => ToMessage(GroupReply.Of(GroupReplyStatus.Unknown))
        with { IsCutOff = isolation.IsCutOff, Silos = silos.Active.Count };

    private GroupReplyMessage ToMessage(in GroupReply reply) =>
        MessageConverter.ToMessage(reply, nodes.SiloName, reply.LeaderHint is { } leader ? places.SiloOf(leader) : null)
            with { TakesBundles = true, IsWitness = nodes.Options.Slots is null };
}
