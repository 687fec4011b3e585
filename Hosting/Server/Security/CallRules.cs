using System.Reflection;
using Orleans.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>
/// Lists the calls that a client with data access may make. All other calls to the store or to Orleans require
/// administrator access, including any new kind of call until it is listed here.
/// </summary>
internal static class CallRules
{
    public static bool IsData(Type contract, string method)
    {
        if (contract == typeof(IKvGrain))
            return method is nameof(IKvGrain.Put) or nameof(IKvGrain.Get) or nameof(IKvGrain.Delete)
                or nameof(IKvGrain.Append) or nameof(IKvGrain.CompareAndSet) or nameof(IKvGrain.Batch)
                or nameof(IKvGrain.Scan) or nameof(IKvGrain.Read) or nameof(IKvGrain.ReadMany)
                or nameof(IKvGrain.Commit) or nameof(IKvGrain.GetChanges)
                or nameof(IKvGrain.DeleteRange) or nameof(IKvGrain.Count);
        if (contract == typeof(IRouterGrain))
            return method is nameof(IRouterGrain.GetRoutes) or nameof(IRouterGrain.WaitForRoutes)
                or nameof(IRouterGrain.GetStatus);
        if (contract == typeof(IAuditGrain)) return method is nameof(IAuditGrain.Report);
        if (contract == typeof(IKeyRingGrain))
            return method is nameof(IKeyRingGrain.Encrypt) or nameof(IKeyRingGrain.Decrypt);
        if (contract == typeof(IBundleGrain)) return method is nameof(IBundleGrain.Collect);
        if (contract == typeof(IStatesGrain))
            return method is nameof(IStatesGrain.List) or nameof(IStatesGrain.Query) or nameof(IStatesGrain.Put)
                or nameof(IStatesGrain.TryDeleteTransactional) or nameof(IStatesGrain.Check)
                or nameof(IStatesGrain.Find) or nameof(IStatesGrain.FindStep) or nameof(IStatesGrain.FindKeyKind)
                or nameof(IStatesGrain.ListSlow) or nameof(IStatesGrain.History) or nameof(IStatesGrain.EraseHistory)
                or nameof(IStatesGrain.DecodeChange);
        // Every client reads the manifest, which lists the cluster's grain types.
        if (contract.IsAssignableTo(typeof(ISystemTarget)))
            return contract.FullName == "Orleans.Runtime.IClusterManifestSystemTarget";
        return IsOfApplication(contract);
    }

    /// <summary>Whether an interface belongs to the application's grains, or to the parts of Orleans that they use.</summary>
    public static bool IsOfApplication(Type contract) => contract.Assembly.GetName().Name switch
    {
        _ when IsOfProduct(contract.Assembly) => false,
        "Orleans.Streaming" or "Orleans.BroadcastChannel" or "Orleans.Transactions" => true,
        _ => !contract.Assembly.IsDefined(typeof(FrameworkPartAttribute)) || contract.Name
            is "IAsyncEnumerableGrainExtension" or "ICancellationSourcesExtension"
            or "IGrainCallCancellationExtension",
    };

    // The build marks all our assemblies, so an interface stays closed whichever of them it moves to.
    private static bool IsOfProduct(Assembly assembly) =>
        assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Any(mark => mark.Key == "Orleans.Raft.Product");

    /// <summary>Returns the check for a method that takes batches; null for other methods. The check names the part of
    /// a call's arguments that needs an administrator.</summary>
    public static Func<IInvokable, string?>? FindBatchCheck(Type contract, string method) => method switch
    {
        nameof(IKvGrain.Execute) when contract == typeof(IKvGrain) => call => NamePrivileged(
            new GroupId((uint)call.GetArgument(0)!), (RequestKind)call.GetArgument(1)!, (byte[]?)call.GetArgument(2)),
        nameof(IBundleGrain.ExecuteMany) when contract == typeof(IBundleGrain) => call => NameInBundle(
            (RequestKind)call.GetArgument(0)!, (uint[]?)call.GetArgument(1), (byte[][]?)call.GetArgument(2)),
        nameof(IWitnessGrain.ReadAndTestify) when contract == typeof(IWitnessGrain) => call => NameInBundle(
            RequestKind.LinearizableRead, (uint[]?)call.GetArgument(0), (byte[][]?)call.GetArgument(1)),
        _ => null,
    };

    /// <summary>Describes the part of a batch that requires administrator access; null if no part does.</summary>
    public static string? NamePrivileged(GroupId group, RequestKind kind, ReadOnlySpan<byte> batch)
    {
        if (kind == RequestKind.Administer)
        {
            if (!AdministrationCodec.TryDecodeRequest(batch, out AdministrationRequest request))
                return "an administration request";
            return group == GroupId.Meta && request is ListGroupsRequest or ListNodesRequest or UpgradeStatusRequest
                ? null
                : request.GetType().Name;
        }
        if (group == GroupId.Meta) return "a request to the meta group";
        return kind switch
        {
            RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead or RequestKind.Watch => null,
            RequestKind.Write or RequestKind.WriteFromReserve => NameCommand(batch),
            _ => $"a request of kind {kind}",
        };
    }

    private static string? NameInBundle(RequestKind kind, uint[]? groups, byte[][]? batches) =>
        groups is null || batches is null || groups.Length != batches.Length
            ? "a bundle in an unknown format"
            : groups.Zip(batches, (group, batch) => NamePrivileged(new GroupId(group), kind, batch))
                .FirstOrDefault(found => found is not null);

    private static string? NameCommand(ReadOnlySpan<byte> batch)
    {
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            OperationKind? kind = Operation.KindOf(commands.Operation);
            if (!IsData(kind)) return kind is null ? "an unknown command" : $"the command {kind}";
        }
        return commands.IsMalformed ? "a batch in an unknown format" : null;
    }

    private static bool IsData(OperationKind? kind) => kind is OperationKind.Put or OperationKind.Append
        or OperationKind.Delete or OperationKind.CompareAndSet or OperationKind.Batch or OperationKind.OpenSession
        or OperationKind.Transaction or OperationKind.Prepare or OperationKind.Decide or OperationKind.Finish
        or OperationKind.Forget or OperationKind.Resolve or OperationKind.DeleteRange or OperationKind.Enqueue;
}
