using System.Reflection;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class CallRulesTests
{
    private static readonly GroupId Group = new(1);

    private static IEnumerable<MethodInfo> StoreMethods =>
        new[] { typeof(IKvGrain), typeof(ISlotRegistryGrain), typeof(CallRules) }
            .SelectMany(type => type.Assembly.GetTypes())
            .Where(type => type.IsInterface && type.IsAssignableTo(typeof(IAddressable)))
            .SelectMany(type => type.GetMethods());

    [Fact]
    public void Every_method_that_clients_know_declares_its_kind() => Assert.Empty(
        from method in StoreMethods
        where method.Module == typeof(IKvGrain).Module && method.DeclaringType != typeof(IRaftPeerGrain)
        where !method.IsDefined(typeof(StoreCallAttribute))
        select $"{method.DeclaringType!.Name}.{method.Name}");

    [Fact]
    public void A_data_token_may_call_only_the_client_interfaces_of_the_store() => Assert.Equal(
        [
            nameof(IAuditGrain), nameof(IBundleGrain), nameof(IKeyRingGrain), nameof(IKvGrain), nameof(IRouterGrain),
            nameof(IStatesGrain), nameof(IWitnessGrain),
        ],
        StoreMethods.Where(method => StoreCallAttribute.KindOf(method) != CallKind.Administration)
            .Select(method => method.DeclaringType!.Name).Distinct().Order());

    [Fact]
    public void No_assembly_of_the_product_counts_as_the_application()
    {
        string[] projects = [.. ((string[])["Store", "Hosting", "Grains", "Grains.Interfaces", "Silo", "Client"])
            .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(ProgramFiles.Repository!, folder), "*.csproj",
                new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 1 }))
            .Select(project => $"Orleans.Raft.{Path.GetFileNameWithoutExtension(project)}")
            .Where(name => File.Exists(Path.Combine(AppContext.BaseDirectory, $"{name}.dll")))];
        Assert.Contains("Orleans.Raft.Streaming", projects);
        Assert.All(projects, name => Assert.False(CallRules.IsOfApplication(Assembly.Load(name).GetTypes()[0])));
        Assert.True(CallRules.IsOfApplication(typeof(CallRulesTests)));
    }

    /// <summary>
    /// Orleans wraps a call to such a method in a call to IAsyncEnumerableGrainExtension, which the access rules allow.
    /// </summary>
    [Fact]
    public void No_method_of_the_store_returns_an_asynchronous_sequence() =>
        Assert.DoesNotContain(StoreMethods, method => method.ReturnType.Name == typeof(IAsyncEnumerable<>).Name);

    [Fact]
    public void Unlisted_kinds_of_request_and_the_meta_group_need_an_administrator()
    {
        byte[] put = Batch(OperationKind.Put);
        Assert.Equal([0, 1, 2, 3, 5, 8], Allowed(kind => CallRules.OfBatch(Group, (RequestKind)kind, put)));
        Assert.Equal([RequestKind.LinearizableRead, RequestKind.LeaseRead, RequestKind.StaleRead, RequestKind.Watch],
            Allowed(kind => CallRules.OfBatch(Group, (RequestKind)kind, put), Access.Read).Select(kind =>
                (RequestKind)kind));
        Assert.Empty(Allowed(kind => CallRules.OfBatch(GroupId.Meta, (RequestKind)kind, put)));
        Assert.Equal(Access.Read, CallRules.OfBatch(Group, RequestKind.WaitForLock, new byte[] { 0x83 }).Access);
        byte[] list = AdministrationCodec.Encode(new ListGroupsRequest());
        Assert.Equal([0], Allowed(id => CallRules.OfBatch(new((uint)id), RequestKind.Administer, list)));
    }

    [Fact]
    public void One_unlisted_command_makes_its_whole_batch_need_an_administrator()
    {
        Assert.Equal([1, 2, 3, 4, 5, 6, 14, 16, 17, 18, 19, 20, 24, 26], Allowed(kind =>
            CallRules.OfBatch(Group, RequestKind.Write, Batch(OperationKind.Put, (OperationKind)kind))));
        Assert.Equal(Access.Administration, CallRules.OfBatch(Group, RequestKind.Write, new byte[] { 0xFF }).Access);
    }

    private static IEnumerable<int> Allowed(Func<int, Need> need, Access access = Access.Data) =>
        Enumerable.Range(0, 256).Where(number => need(number).Access <= access);

    private static byte[] Batch(params OperationKind[] kinds)
    {
        var batch = new CommandBatchWriter();
        foreach (OperationKind kind in kinds) batch.AddUnsessioned([(byte)kind]);
        return batch.ToArray();
    }
}
