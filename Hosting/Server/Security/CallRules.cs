using System.Reflection;
using Orleans.Metadata;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>The access that a call needs.</summary>
/// <param name="What">Names the call, or the part of it that needs this access.</param>
internal readonly record struct Need(string What, Access Access);

/// <param name="OfArguments">For a method that takes batches; its result takes the place of the fixed need.</param>
internal sealed record CallRule(Need Need, Func<IInvokable, Need>? OfArguments);

/// <summary>
/// Finds the access that a client's call needs. A method of the store declares it with
/// <see cref="StoreCallAttribute"/>. All other calls to the store or to Orleans need an administrator, unless they are
/// listed here.
/// </summary>
internal static class CallRules
{
    private static readonly Need s_read = new("a read", Access.Read);

    private static readonly StoreLimits s_widestLimits =
        new() { MaxKeyBytes = 1 << 16, MaxValueBytes = 64 << 20, MaxBatchBytes = 1 << 30 };

    /// <summary>The rows that only an administrator may write, each with what such a write does.</summary>
    private static readonly (byte[] Key, string What)[] s_privilegedRows =
    [
        // An older copy of this row would revive a revoked token, if all silos stopped before they saw it.
        (StoredTokens.RowKey, "a write of the row of the tokens"),
        (BackupRecords.Retirement.Key.ToArray(), "'demote'"),
        (BackupRecords.Promotion.Key.ToArray(), "'promote'"),
        (BackupRecords.Standby.Key.ToArray(), "a write of a standby's record"),
    ];

    /// <param name="call">Its arguments are not read, so it may be an empty instance of its class.</param>
    public static CallRule Of(IInvokable call)
    {
        Type contract = call.GetInterfaceType();
        string name = Describe(contract, call.GetMethodName());
        if (IsOfApplication(contract) || !IsOfProduct(contract.Assembly))
            return new CallRule(new Need(name, AccessOutsideStore(contract)), OfArguments: null);
        MethodInfo method = call.GetMethod();
        return StoreCallAttribute.KindOf(method) switch
        {
            CallKind.Read => new CallRule(new Need(name, Access.Read), OfArguments: null),
            CallKind.Write => new CallRule(new Need(name, Access.Data), OfArguments: null),
            CallKind.Batches => new CallRule(Privileged(name), BatchCheckOf(method)),
            _ => new CallRule(Privileged(name), OfArguments: null),
        };
    }

    /// <summary>Names a call for a user, who knows none of the store's interfaces but <see cref="IKvGrain"/>.</summary>
    private static string Describe(Type contract, string method) =>
        contract == typeof(IKvGrain) || !IsOfProduct(contract.Assembly) ? $"{contract.Name}.{method}"
        : contract == typeof(IStatesGrain) ? "a change of a grain's state"
        : contract == typeof(IAccessGrain) ? "a request about tokens or the secret"
        : contract == typeof(IAuditGrain) ? "a report to the audit log"
        : contract == typeof(IKeyRingGrain) ? "a use of the keys of Data Protection"
        : "a call of an internal grain of the store";

    /// <summary>Whether a client that may only read may activate a grain of this class.</summary>
    public static bool ServesReaders(Type grain) => IsOfProduct(grain.Assembly) && grain.GetInterfaces()
        .Any(contract =>
            contract == typeof(IKvGrain) || contract == typeof(IRouterGrain) || contract == typeof(IStatesGrain));

    private static Access AccessOutsideStore(Type contract)
    {
        // Every client reads the manifest, which lists the cluster's grain types, and cancels its own calls.
        if (contract.FullName
            is "Orleans.Runtime.IClusterManifestSystemTarget" or "Orleans.Runtime.IGrainCallCancellationExtension")
            return Access.Read;
        bool isSystemTarget = contract.IsAssignableTo(typeof(ISystemTarget));
        return IsOfApplication(contract) && !isSystemTarget ? Access.Data : Access.Administration;
    }

    /// <summary>Whether an interface belongs to the application's grains, or to the parts of Orleans that they use.</summary>
    public static bool IsOfApplication(Type contract) => contract.Assembly.GetName().Name switch
    {
        // An envelope runs only an atomic method, which the store does not have. An inquiry runs nothing.
        _ when contract == typeof(AtomicCall) => true,
        _ when IsOfProduct(contract.Assembly) => false,
        "Orleans.Streaming" or "Orleans.BroadcastChannel" or "Orleans.Transactions" => true,
        _ => !contract.Assembly.IsDefined(typeof(FrameworkPartAttribute)) || contract.Name
            is "IAsyncEnumerableGrainExtension" or "ICancellationSourcesExtension"
            or "IGrainCallCancellationExtension",
    };

    // The build marks all our assemblies, so an interface stays closed whichever of them it moves to.
    private static bool IsOfProduct(Assembly assembly) =>
        assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Any(mark => mark.Key == "Orleans.Raft.Product");

    private static Func<IInvokable, Need> BatchCheckOf(MethodInfo method) => method.Name switch
    {
        nameof(IKvGrain.Execute) => call => OfBatch(
            new GroupId((uint)call.GetArgument(0)!), (RequestKind)call.GetArgument(1)!, (byte[]?)call.GetArgument(2)),
        nameof(IBundleGrain.ExecuteMany) => call => OfBundle(
            (RequestKind)call.GetArgument(0)!, (uint[]?)call.GetArgument(1), (byte[][]?)call.GetArgument(2)),
        nameof(IWitnessGrain.ReadAndTestify) => call => OfBundle(
            RequestKind.LinearizableRead, (uint[]?)call.GetArgument(0), (byte[][]?)call.GetArgument(1)),
        _ => throw new NotSupportedException($"The access rules cannot find the batches of {method.Name}."),
    };

    public static Need OfBatch(GroupId group, RequestKind kind, ReadOnlyMemory<byte> batch)
    {
        // A node's load, events and use of space.
        if (kind == RequestKind.Maintain && ActivityQuestion.FindNode(new GroupRequest(kind, batch)) is not null)
            return s_read;
        if (kind == RequestKind.Administer)
        {
            if (!AdministrationCodec.TryDecodeRequest(batch.Span, out AdministrationRequest request))
                return Privileged("an administration request");
            return group == GroupId.Meta && request is ListGroupsRequest or ListNodesRequest or UpgradeStatusRequest
                ? s_read
                : Privileged(AdministrationAudit.CommandOf(request) is { } command
                    ? $"'{command}'"
                    : "an administration request");
        }
        if (group == GroupId.Meta) return Privileged("a request for the cluster's own records");
        // The kinds that share the byte of a watch have its rights, also if they come with their own bytes.
        return (RequestKind)GroupRequest.FromWire((byte)kind, batch).WireKind switch
        {
            RequestKind.LinearizableRead or RequestKind.LeaseRead or RequestKind.StaleRead or RequestKind.Watch =>
                s_read,
            RequestKind.Write or RequestKind.WriteFromReserve => OfCommands(batch.Span),
            RequestKind.Restore => Privileged("a restore"),
            _ => Privileged("a maintenance request"),
        };
    }

    private static Need Privileged(string what) => new(what, Access.Administration);

    private static Need OfBundle(RequestKind kind, uint[]? groups, byte[][]? batches) =>
        groups is null || batches is null || groups.Length != batches.Length
            ? Privileged("a bundle in an unknown format")
            : groups.Zip(batches, (group, batch) => OfBatch(new GroupId(group), kind, batch)).Append(s_read)
                .MaxBy(need => need.Access);

    private static Need OfCommands(ReadOnlySpan<byte> batch)
    {
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            OperationKind? kind = Operation.KindOf(commands.Operation);
            if (!IsData(kind)) return Privileged(kind is null ? "an unknown command" : "a maintenance command");
            foreach ((byte[] row, string what) in s_privilegedRows)
                if (NamesRow(commands.Operation, row)) return Privileged(what);
        }
        return commands.IsMalformed ? Privileged("a batch in an unknown format") : new Need("a write", Access.Data);
    }

    private static bool NamesRow(ReadOnlySpan<byte> command, ReadOnlySpan<byte> row)
    {
        if (command.IndexOf(row) < 0) return false;
        ParsedOperation operation = ParsedOperation.Parse(command, s_widestLimits, out AnswerStatus status);
        if (status != AnswerStatus.Ok) return true;
        for (var keys = new OperationKeys(in operation); keys.MoveNext();)
            if (keys.Key.SequenceEqual(row)) return true;
        return false;
    }

    private static bool IsData(OperationKind? kind) => kind is OperationKind.Put or OperationKind.Append
        or OperationKind.Delete or OperationKind.CompareAndSet or OperationKind.Batch or OperationKind.OpenSession
        or OperationKind.Transaction or OperationKind.Prepare or OperationKind.Decide or OperationKind.Finish
        or OperationKind.Forget or OperationKind.Resolve or OperationKind.DeleteRange or OperationKind.Enqueue;
}
