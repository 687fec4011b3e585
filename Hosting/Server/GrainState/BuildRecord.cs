using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Stores this build's types and kinds of data, with which later builds are compared. A silo waits for that before it
/// first writes a state, a reminder or an event, so its build is known however early it is killed. Thread-safe.
/// </summary>
internal sealed class BuildRecord(ProviderRuntime runtime, Late<ISiloVerdict> verdict, Late<ITypeCheck> types,
    Late<DeclaredKinds> kinds, Late<AtomicTypes> atomic)
{
    private readonly OnceEach<bool> _storing = new(runtime);
    private volatile bool _isStored;

    public bool IsStored => _isStored;

    /// <exception cref="InvalidOperationException">The silo is refused, so its build must not count as one that has
    /// served.</exception>
    /// <inheritdoc cref="ITypeCheck.RequirePassedAsync"/>
    public Task RequireStoredAsync(CancellationToken token) =>
        _isStored ? Task.CompletedTask : _storing.RunAsync(true, _ => StoreAsync(), token).AsTask();

    private async Task StoreAsync()
    {
        if (verdict.OrNull is { } silo) await silo.RequireAcceptedAsync(default);
        if (types.OrNull is { } check) await check.RecordAsync(default);
        await kinds.Value.RecordAsync(default);
        if (atomic.OrNull is { } targets) await targets.RecordAsync(default);
        _isStored = true;
    }
}
