using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>
/// Checks one client's messages before Orleans reads them. A refused request is replaced with an error response, which
/// the gateway routes back to the client.
/// </summary>
/// <remarks>
/// A grain call filter cannot do this. It does not know a call's connection, and Orleans does not verify the sender
/// that a client writes into a message, so a client could pass for a grain.
/// </remarks>
internal sealed class CallGuard(GatewayCaller caller, Serializer serializer, MessagingOptions limits, SecurityLog log)
{
    private static readonly PipeOptions Inline = new(readerScheduler: PipeScheduler.Inline,
        minimumSegmentSize: 16 << 10, useSynchronizationContext: false);

    private readonly HeldClientCalls _held = new(serializer, limits, TimeProvider.System);
    private readonly Dictionary<Type, CallRule> _rules = [];
    private GrainId _client;
    private bool _hasPreamble;
    private long _refusedBytesLeft;

    /// <summary>Outlasts a read, because ending it would wake all who wait for the silo's state.</summary>
    private Task? _due;

    /// <summary>Whether the silo has no access rules, so that a client may use any id.</summary>
    public bool IsOpen { get; init; }

    /// <summary>Null to admit an id that another client uses.</summary>
    public ClientIdClaim? Claim { get; init; }

    /// <summary>Without it, a client that may only read can call no grain.</summary>
    public GrainClassMap? Classes { get; init; }

    /// <summary>Null to pass calls of any size.</summary>
    public LargeCalls? LargeCalls { get; init; }

    /// <summary>Says when the clients of a standby get in; null on a silo without a store.</summary>
    public ServingDriver? Serving { get; init; }

    /// <summary>Learns who this client is, for the audit log; null on a silo without a store.</summary>
    public GatewayClients? Clients { get; init; }

    public async Task RunAsync(IPeerConnection connection, Func<Task> next)
    {
        IDuplexPipe transport = connection.Transport;
        var allowed = new Pipe(Inline);
        using var ended = new CancellationTokenSource();
        Task pumping = PumpAsync(transport.Input, allowed.Writer, ended.Token);
        connection.Transport = new DuplexPipe(allowed.Reader, transport.Output);
        try
        {
            await next();
        }
        finally
        {
            await ended.CancelAsync();
            await pumping;
            Clients?.Remove(_client, caller.ToString);
            await allowed.Reader.CompleteAsync();
            connection.Transport = transport;
        }
    }

    /// <summary>Ends the output when the input ends or fails. Orleans then logs the failure and closes the
    /// connection.</summary>
    private async Task PumpAsync(PipeReader input, PipeWriter output, CancellationToken ended)
    {
        try
        {
            while (await (_held.IsEmpty ? input.ReadAsync(ended) : ReadAndReleaseAsync(input, output, ended)) is { IsCanceled: false } read)
            {
                if (Serving is { State.HoldsClients: true }) await Serving.UntilAsync(state => !state.HoldsClients, ended);
                Access access = caller.Access;
                if (access == Access.None)
                {
                    log.RefusedCall(caller.ToString(), "further calls", "a client with a valid token");
                    break;
                }
                ReadOnlySequence<byte> bytes = read.Buffer;
                if (!_hasPreamble) bytes = await PassPreambleAsync(bytes, output);
                input.AdvanceTo(_hasPreamble ? Pass(bytes, output, access) : bytes.Start, read.Buffer.End);
                if ((await output.FlushAsync(ended)).IsCompleted || read.IsCompleted) break;
                if (LargeCalls is { } large) await large.PaceAsync(ended);
            }
            await output.CompleteAsync();
        }
        catch (Exception failure)
        {
            if (failure is InvalidDataException)
                log.RefusedConnection(caller.Address, "gateway", $"{failure.Message}; it has {caller.Credentials}");
            await output.CompleteAsync(failure);
        }
        await input.CompleteAsync();
    }

    private async ValueTask<ReadResult> ReadAndReleaseAsync(PipeReader input, PipeWriter output, CancellationToken ended)
    {
        Task<ReadResult> reading = input.ReadAsync(ended).AsTask();
        do
        {
            if (await Task.WhenAny(reading, _due ??= UntilDueAsync(ended)) == _due) _due = null;
            _held.Release(Serving!.State, output);
            await output.FlushAsync(ended);
        }
        while (!reading.IsCompleted && !_held.IsEmpty);
        return await reading;
    }

    /// <summary>Ends with the start, or when the oldest held call has waited too long.</summary>
    private async Task UntilDueAsync(CancellationToken ended)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(ended);
        limit.CancelAfter(_held.TimeLeft);
        await Serving!.UntilAsync(state => !state.HoldsGrainCalls, limit.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>Where the first incomplete message begins.</returns>
    private SequencePosition Pass(ReadOnlySequence<byte> bytes, PipeWriter output, Access access)
    {
        DropRefused(ref bytes);
        while (OrleansMessage.Find(bytes, limits) is { } message)
        {
            if (!IsOpen) CheckHeader(message, access);
            Exception? refusal = message.IsResponse ? null : LargeCalls?.Check(message);
            if (refusal is null && !message.IsComplete) break;
            if (access != Access.Administration && !message.IsResponse) refusal ??= Check(message, access);
            if (refusal is null && Serving?.State is { WhyNoClients: { } why } state && !message.IsResponse
                && IsForApplication(message))
            {
                if (state.HoldsGrainCalls && _held.TryAdd(message))
                {
                    bytes = bytes.Slice(message.Bytes.End);
                    continue;
                }
                refusal = HeldClientCalls.Refusal(why);
            }
            if (refusal is null)
            {
                if (message.UpdatesCache && !IsOpen) message.CopyWithoutCacheUpdates(output);
                else Copy(message.Bytes, output);
                bytes = bytes.Slice(message.Bytes.End);
                continue;
            }
            if (message.AwaitsResponse) output.Write(message.Fail(refusal, serializer));
            _refusedBytesLeft = message.Length;
            DropRefused(ref bytes);
        }
        return bytes.Start;
    }

    /// <returns>The bytes after the preamble; all of them while it is incomplete.</returns>
    private async Task<ReadOnlySequence<byte>> PassPreambleAsync(ReadOnlySequence<byte> bytes, PipeWriter output)
    {
        if (OrleansPreamble.Find(bytes, serializer, allowsAnyId: IsOpen) is not { } preamble) return bytes;
        if (Claim is { } claim) await claim.AdmitAsync(preamble.Client);
        _client = preamble.Client;
        _hasPreamble = true;
        Clients?.Add(_client, caller.ToString);
        Copy(preamble.Bytes, output);
        return bytes.Slice(preamble.Bytes.End);
    }

    /// <exception cref="InvalidDataException">No Orleans client with this access sends such a message.</exception>
    private void CheckHeader(OrleansMessage message, Access access)
    {
        if (!message.IsFrom(_client, serializer))
            throw new InvalidDataException("it sent a message in the name of another sender");
        // Responses come from the client's observers, and invoke no method. A client that may only read has no
        // observers, and a forged response could steer a grain.
        if (message.IsResponse && access == Access.Read)
            throw new InvalidDataException("it sent a response, although it may only read");
        // A response repeats the updates of its request, so they are only removed from it.
        if (message.UpdatesCache && !message.IsResponse)
            throw new InvalidDataException("it sent a call that changes the cache of the grain directory");
    }

    /// <summary>Drops the bytes of a refused message as they arrive.</summary>
    private void DropRefused(ref ReadOnlySequence<byte> bytes)
    {
        long dropped = Math.Min(_refusedBytesLeft, bytes.Length);
        _refusedBytesLeft -= dropped;
        bytes = bytes.Slice(dropped);
    }

    private bool IsForApplication(OrleansMessage message) =>
        CallOf(message.FindBodyType(serializer)) is { } call && CallRules.IsOfApplication(call.GetInterfaceType());

    private static IInvokable? CallOf(Type? type) => type is { IsAbstract: false } && type.IsAssignableTo(typeof(IInvokable))
        ? (IInvokable)RuntimeHelpers.GetUninitializedObject(type)
        : null;

    private Exception? Check(OrleansMessage message, Access access)
    {
        try
        {
            if (FindForbidden(message, access) is not var (call, needed)) return null;
            string who = needed == Access.Administration ? "an administrator" : "an application";
            log.RefusedCall(caller.ToString(), call, who);
            return new KvGrainException(AccessDeniedException.ErrorCode, $"The silo refused {call}, which needs "
                + $"{who}'s token or certificate. This client has {caller.Credentials}.");
        }
        // The silo does not know the method. Orleans would answer the same.
        catch (TypeLoadException failure)
        {
            return failure;
        }
    }

    private Need? FindForbidden(OrleansMessage message, Access access)
    {
        Type type = message.ReadBodyType(serializer) ?? typeof(object);
        if (!_rules.TryGetValue(type, out CallRule? rule))
        {
            if (CallOf(type) is not { } call) return new Need("a message that is not a call", Access.Administration);
            _rules[type] = rule = CallRules.Of(call);
        }
        Need need = rule.Need;
        if (rule.OfArguments is { } check)
        {
            using var arguments = (IInvokable)serializer.Deserialize<object>(message.Body)!;
            need = check(arguments);
        }
        if (need.Access > access) return need;
        // Orleans activates a grain before it finds that the grain lacks the method, and an activation can write.
        return access == Access.Read && !IsOfStore(message.ReadTarget(serializer))
            ? new Need("a call of a grain of the application", Access.Data)
            : null;
    }

    private bool IsOfStore(GrainId target) =>
        target.IsSystemTarget() || (Classes is { } classes && classes.TryGetGrainClass(target.Type, out Type? grain)
            && CallRules.ServesReaders(grain));

    private static void Copy(ReadOnlySequence<byte> bytes, PipeWriter output)
    {
        foreach (ReadOnlyMemory<byte> part in bytes) output.Write(part.Span);
    }
}
