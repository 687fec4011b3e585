using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Tells JSON from Orleans' binary format, so that an application can change from one to the other.</summary>
internal static class FormerSerializers
{
    /// <returns>Null for a serializer whose format is unknown.</returns>
    public static Func<ReadOnlyMemory<byte>, IGrainStorageSerializer?>? Of(
        IGrainStorageSerializer present, IServiceProvider services) => present switch
        {
            OrleansGrainStorageSerializer => stored => IsBinary(stored.Span)
                ? null
                : services.GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey),
            StateJson or JsonGrainStorageSerializer => stored => IsBinary(stored.Span)
                ? new OrleansGrainStorageSerializer(services.GetRequiredService<Serializer>())
                : null,
            SystemTextJsonGrainStorageSerializer => stored => IsBinary(stored.Span)
                ? new OrleansGrainStorageSerializer(services.GetRequiredService<Serializer>())
                : SystemTextJsonStates.IsDefaultJson(stored.Span)
                    ? services.GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey)
                    : null,
            _ => null,
        };

    /// <remarks>
    /// The binary format begins with the header of field 0, so the low three bits of its first byte are zero. Only
    /// three such bytes can begin JSON too. In the binary format they open an object, which ends with 0xE0. No UTF-8
    /// text ends with that byte.
    /// </remarks>
    private static bool IsBinary(ReadOnlySpan<byte> stored) => stored is [var first, ..] && (first & 7) == 0
        && ((char)first is not (' ' or '0' or '8') || stored[^1] == 0xE0);
}
