using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The comparison of this build's types with those that have stored the values. A silo's start runs it, but a
/// grain can activate before that.</summary>
/// <remarks>A type without stored values may change freely, even while another build runs. So each root is compared
/// again before its first use.</remarks>
internal interface ITypeCheck
{
    /// <exception cref="OrleansConfigurationException">The build would give stored values another meaning.</exception>
    Task RequirePassedAsync(CancellationToken token);

    /// <summary>Stores this build's types with the names of their members, and that it has served with them.</summary>
    /// <inheritdoc cref="RequirePassedAsync"/>
    Task RecordAsync(CancellationToken token);

    /// <summary>To be awaited after a value is read from the store, and before it is deserialized.</summary>
    /// <exception cref="InvalidOperationException">Another build has stored the values with another meaning.
    /// </exception>
    /// <inheritdoc cref="RequirePassedAsync"/>
    Task RequireReadableAsync(StoredRoot root, CancellationToken token);

    /// <summary>To be awaited before a value is stored. Also does what <see cref="RecordUsedAsync"/> does.</summary>
    /// <inheritdoc cref="RequireReadableAsync"/>
    Task RequireWritableAsync(StoredRoot root, CancellationToken token);

    /// <summary>For a value that was just read, and whose next write would erase unknown members: learns whether a
    /// newer build has added some.</summary>
    Task RefreshAsync(StoredRoot root, CancellationToken token);

    /// <summary>Records the types that have shown in values since the last call.</summary>
    Task RecordUsedAsync(CancellationToken token);
}
