using System.Collections.Immutable;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>The rows that describe this silo's types, and which of them it has not stored yet. Thread-safe.</summary>
/// <param name="save">Stores a row, unless a read with the given consistency finds all of it in the store.</param>
internal sealed class PendingRows<TRow>(ProviderRuntime runtime, Func<TRow, Consistency, CancellationToken, Task> save)
    where TRow : class
{
    private readonly Lock _lock = new();
    private readonly OnceEach<TRow> _saves = new(runtime);
    private ImmutableDictionary<string, TRow> _all = ImmutableDictionary<string, TRow>.Empty;
    private volatile ImmutableList<TRow> _unsaved = [];

    public bool AreSaved => _unsaved.IsEmpty;

    /// <param name="extend">Gets the type's row so far, and returns its new row; null if that is not needed.</param>
    public void Add(string type, Func<TRow?, TRow?> extend)
    {
        lock (_lock)
        {
            if (extend(_all.GetValueOrDefault(type)) is not { } row) return;
            (_all, _unsaved) = (_all.SetItem(type, row), _unsaved.Add(row));
        }
    }

    /// <summary>Stores the rows that are new since the last call. Concurrent callers share the work.</summary>
    public async Task SaveNewAsync(CancellationToken token)
    {
        while (_unsaved is [TRow row, ..])
        {
            await _saves.RunAsync(row, own => save(own, default, CancellationToken.None), token);
            lock (_lock) _unsaved = _unsaved.Remove(row);
        }
    }

    /// <summary>Repairs the rows that a restore has removed, or that a build has changed which was then rolled back.
    /// Stale reads wake no idle group.</summary>
    public async Task SaveAllAsync(CancellationToken token)
    {
        foreach (TRow row in _all.Values) await save(row, Consistency.Stale, token);
    }
}
