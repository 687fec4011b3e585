namespace Orleans.Raft.Server;

/// <summary>The comparison of this build's types with those that have stored the values. A silo's start runs it, but a
/// grain can activate before that.</summary>
internal interface ITypeCheck
{
    bool HasPassed { get; }

    /// <exception cref="OrleansConfigurationException">The build would give stored values another meaning.</exception>
    Task RequirePassedAsync(CancellationToken token);

    /// <summary>Stores this build's types with the names of their members, and that it has served with them.</summary>
    /// <inheritdoc cref="RequirePassedAsync"/>
    Task RecordAsync(CancellationToken token);
}
