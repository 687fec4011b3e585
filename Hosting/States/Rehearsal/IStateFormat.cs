using Orleans.Storage;

namespace Orleans.Raft.States;

/// <summary>How a provider reads and writes its states. A rehearsal tries stored states in the same way.</summary>
internal interface IStateFormat
{
    IGrainStorageSerializer GrainStorageSerializer { get; }

    int MaxStateBytes { get; }

    /// <summary>Reads a state with the serializer that has written it.</summary>
    ValueTask<T?> ReadAsync<T>(ReadOnlyMemory<byte> stored);
}
