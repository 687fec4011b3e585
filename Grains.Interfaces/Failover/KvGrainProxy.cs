using System.Buffers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Serializers;
using Orleans.Serialization.WireProtocol;
using GeneratedProxy = OrleansCodeGen.Orleans.Raft.Grains.Interfaces.Proxy_Orleans_Raft_IKvGrain;

[assembly: TypeManifestProvider(typeof(KvGrainProxy))]

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Makes Orleans use our own class for references to <see cref="IKvGrain"/>, in every silo and client.
/// </summary>
internal sealed class KvGrainProxy : TypeManifestProviderBase
{
    /// <param name="findBatched">Returns the library's implementation; null while calls must take Orleans' way.</param>
    public static GrainReference Create(GrainReferenceShared shared, IdSpan key, Func<IKvGrain?> findBatched) =>
        new Reference(shared, key) { FindBatched = findBatched };

    /// <summary>Of two proxies for an interface, Orleans uses the one that was added later.</summary>
    protected override void ConfigureInner(TypeManifestOptions options)
    {
        options.InterfaceProxies.Add(typeof(GeneratedProxy));
        options.InterfaceProxies.Add(typeof(Reference));
        options.FieldCodecs.Add(typeof(Codec<GeneratedProxy>));
        options.FieldCodecs.Add(typeof(Codec<Reference>));
    }

    /// <summary>
    /// For a reference that is declared as an object, Orleans would write the name of its class, and cast to that class
    /// when it reads. This codec writes the interface's name, which every release reads, and reads what they have
    /// written.
    /// </summary>
    private sealed class Codec<T>(ICodecProvider codecs) : IFieldCodec<T> where T : class, IKvGrain
    {
        public void WriteField<TBuffer>(ref Writer<TBuffer> writer, uint fieldIdDelta, Type? expectedType, T? value)
            where TBuffer : IBufferWriter<byte> =>
            codecs.GetCodec<IKvGrain>().WriteField(ref writer, fieldIdDelta, expectedType, value);

        public T ReadValue<TInput>(ref Reader<TInput> reader, Field field) =>
            codecs.GetCodec<IKvGrain>().ReadValue(ref reader, field) is var read && read is Reference ours and not T
                ? (T)ours.Generated
                : (T)read!;
    }

    /// <summary>
    /// Gives a call to the client library if that can batch it, and otherwise to Orleans' generated proxy.
    /// </summary>
    /// <remarks>It is private, because Orleans' generator would otherwise take it for a grain class.</remarks>
    private sealed class Reference(GrainReferenceShared shared, IdSpan key) : HostedReference(shared, key), IKvGrain
    {
        /// <summary>The library itself chooses gateways by other keys, and does not use these methods for that.
        /// </summary>
        private readonly bool _hasOtherKey =
            !key.AsSpan().SequenceEqual("0"u8) && shared.GrainType.ToString() is "kv" or "orleans-raft-kv";

        private bool? _leavesContext;

        public IKvGrain Generated { get; } = new GeneratedProxy(shared, key);

        public Func<IKvGrain?>? FindBatched { get; init; }

        public Task Put(byte[] key, byte[] value, KvFamily family) =>
            Start((key, value, family), static (kv, a) => kv.Put(a.key, a.value, a.family));

        public Task<byte[]?> Get(byte[] key, KvFamily family, KvConsistency consistency) =>
            Start((key, family, consistency), static (kv, a) => kv.Get(a.key, a.family, a.consistency));

        public Task Delete(byte[] key, KvFamily family) =>
            Start((key, family), static (kv, a) => kv.Delete(a.key, a.family));

        public Task Append(byte[] key, byte[] suffix, KvFamily family) =>
            Start((key, suffix, family), static (kv, a) => kv.Append(a.key, a.suffix, a.family));

        public Task<KvCompareAndSetResult> CompareAndSet(byte[] key, byte[]? expected, byte[]? replacement,
            KvFamily family) =>
            Start((key, expected, replacement, family),
                static (kv, a) => kv.CompareAndSet(a.key, a.expected, a.replacement, a.family));

        public Task Batch(KvWrite[] writes) => Start(writes, static (kv, writes) => kv.Batch(writes));

        public Task<KvPage> Scan(KvScan scan) => Start(scan, static (kv, scan) => kv.Scan(scan));

        public Task<long> DeleteRange(KvRange range, KvFamily family) =>
            Start((range, family), static (kv, a) => kv.DeleteRange(a.range, a.family));

        public Task<long> Count(KvRange range, KvFamily family, KvConsistency consistency) =>
            Start((range, family, consistency), static (kv, a) => kv.Count(a.range, a.family, a.consistency));

        public Task<KvVersionedValue?> Read(byte[] key, KvFamily family, KvConsistency consistency) =>
            Start((key, family, consistency), static (kv, a) => kv.Read(a.key, a.family, a.consistency));

        public Task<KvVersionedValue?[]> ReadMany(byte[][] keys, KvFamily family, KvConsistency consistency) =>
            Start((keys, family, consistency), static (kv, a) => kv.ReadMany(a.keys, a.family, a.consistency));

        public Task<KvTransactionResult> Commit(KvTransaction transaction) =>
            Start(transaction, static (kv, transaction) => kv.Commit(transaction));

        public Task<KvChangePage> GetChanges(KvWatch watch) => Start(watch, static (kv, watch) => kv.GetChanges(watch));

        public Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch) =>
            Generated.Execute(group, kind, batch);

        /// <summary>
        /// A client may block its thread on a grain call, so no step of the call may wait for that thread. In a silo or
        /// with outgoing filters, Orleans resumes on the caller's scheduler, as it does for every grain.
        /// </summary>
        private TTask Start<TArguments, TTask>(TArguments arguments, Func<IKvGrain, TArguments, TTask> call)
            where TTask : Task
        {
            if (_hasOtherKey)
            {
                throw new KvGrainException(KvErrorCodes.BadArgument, $"The grain {GrainId} would share all its keys "
                    + "with every other IKvGrain, because there is only one store. Nothing was sent. Call "
                    + "GetGrain<IKvGrain>(0), and give each tenant's keys a prefix.");
            }
            IKvGrain target = FindBatched?.Invoke() ?? Generated;
            return CallerContext.Exists && (_leavesContext ??=
                Services.GetService<ILocalSiloDetails>() is null
                    && !Services.GetServices<IOutgoingGrainCallFilter>().Any())
                ? CallerContext.Leave((call, target, arguments),
                    static start => start.call(start.target, start.arguments))
                : call(target, arguments);
        }
    }
}
