using Newtonsoft.Json;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>One named state of one grain, with the checks that both kinds of state storage make.</summary>
internal readonly record struct StateRecord(GrainId Grain, string Name)
{
    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    public ReadOnlyMemory<byte> Serialize<T>(T state, OrleansRaftStateOptions options, object? holder = null)
    {
        ReadOnlyMemory<byte> bytes = options.Serialize(state, holder).ToMemory();
        return bytes.Length <= options.MaxStateBytes
            ? bytes
            : throw new ArgumentException($"The state '{Name}' of {Grain} has {bytes.Length} bytes; "
                + $"{nameof(options.MaxStateBytes)} allows {options.MaxStateBytes}. Nothing was written.");
    }

    /// <exception cref="InvalidDataException">The state names a class that does not exist.</exception>
    public T? Deserialize<T>(ReadOnlyMemory<byte> bytes, OrleansRaftStateOptions options)
    {
        try
        {
            return options.Deserialize<T>(bytes);
        }
        catch (JsonException failure) when (failure.GetBaseException() is MissingClassException missing)
        {
            throw Unreadable(missing);
        }
    }

    /// <inheritdoc cref="Deserialize"/>
    public async ValueTask<T?> DeserializeAsync<T>(
        ReadOnlyMemory<byte> bytes, OrleansRaftStateOptions options, CancellationToken token, object? holder = null)
    {
        try
        {
            return await options.DeserializeAsync<T>(bytes, token, holder);
        }
        catch (JsonException failure) when (failure.GetBaseException() is MissingClassException missing)
        {
            throw Unreadable(missing);
        }
    }

    /// <summary>The ETag after a write.</summary>
    /// <exception cref="InconsistentStateException">The write was refused.</exception>
    public string? ETagAfter(RecordWrite write, string? expected) =>
        write.Applied ? write.Version.ETag : throw Conflict(write.Version.ETag, expected);

    public InconsistentStateException Conflict(string? stored, string? expected) => new(
        $"The state '{Name}' of {Grain} has changed since it was read (version {stored ?? "none"}, expected "
        + $"{expected ?? "none"}). Nothing was written. Read the state again.", stored, expected);

    private InvalidDataException Unreadable(MissingClassException missing) =>
        new($"The state '{Name}' of {Grain} cannot be read. {missing.Message}");
}
