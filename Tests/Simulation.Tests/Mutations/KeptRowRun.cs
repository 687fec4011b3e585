using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>Random reads, writes, clears and sweeps of states for which a move has kept rows, compared with a model.
/// </summary>
internal sealed class KeptRowRun : IExpiryRules
{
    private const string Scheme = "test", Old = "old", ShortLived = "short-lived";
    private const int Grains = 4;

    private static readonly StateKind s_kind = new("app", "Default", "note", "s");

    private readonly string?[] _model = [.. Enumerable.Repeat(Old, Grains)];
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly StateRows _rows;
    private readonly KeptRows _keptRows;
    private readonly KeptStates<int> _kept;

    private KeptRowRun(int seed, FaultPoints faults)
    {
        (_cluster, _random) = (StoreCluster.Start(new StoreClusterOptions { Seed = (ulong)seed }), new Random(seed));
        var runtime = new ProviderRuntime(_cluster.Time, _cluster.Scheduler, _random.NextInt64) { Faults = faults };
        KvClient client = _cluster.CreateClient();
        _rows = new StateRows(client, s_kind.Service, () => Task.FromResult(true), new(client, runtime));
        _keptRows = new KeptRows(client, _rows.Records, s_kind.Move);
        _kept = new(_keptRows, (_, grain) => [SourceKeyOf(grain)], runtime, isMoving: false);
    }

    public static void Check(FaultPoints faults)
    {
        for (int seed = 1; seed <= 5; seed++)
        {
            var run = new KeptRowRun(seed, faults);
            run._cluster.Run(run.KeepAsync);
            for (int step = 0; step < 60; step++) run.Step(seed);
        }
    }

    public ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token) =>
        new(new ExpiryRule(value => LifeOf(Encoding.UTF8.GetString(value.Span)), ReadsState: true));

    public Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token) => Task.FromResult(true);

    /// <summary>Two grains share each row.</summary>
    private static SourceKey SourceKeyOf(int grain) => new(Scheme, $"{grain / 2}");

    private static StateAddress AddressOf(int grain) => new(s_kind, $"{grain}");

    private static TimeSpan? LifeOf(string? text) => text == ShortLived ? TimeSpan.Zero : null;

    private static StateChange ChangeOf(string? text) => new(
        text is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(text),
        StateFacts.None with { MayExpire = true, TimeToLive = LifeOf(text) });

    private async Task KeepAsync()
    {
        await _rows.Layout.RequireMovedAsync(default);
        await _keptRows.NoteSchemeAsync(Scheme, default);
        var row = new KeptRow("", IsSpare: false, Encoding.UTF8.GetBytes(Old));
        foreach (SourceKey key in Enumerable.Range(0, Grains).Select(SourceKeyOf).Distinct())
            await _keptRows.TryWriteAsync(_keptRows.KeyOf(key), default, row, new(), default);
    }

    private void Step(int seed)
    {
        int grain = _random.Next(Grains);
        StoredRecord? record = _cluster.Run(() => ReadAsync(grain));
        string? read = record?.Value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;
        Assert.True(read == _model[grain], $"with seed {seed}, a grain reads '{read}' instead of '{_model[grain]}'");
        if (_random.Next(4) == 0)
        {
            Sweep();
            return;
        }
        string? text = _model[grain] = _random.GetItems([null, "new", ShortLived], 1)[0];
        Assert.True(_cluster.Run(async () => await _rows.ChangeAsync(AddressOf(grain), record?.Version ?? default,
            await _kept.CoverAsync(grain, ChangeOf(text), default), default)).Applied);
    }

    private void Sweep()
    {
        _cluster.RunFor(TimeSpan.FromMilliseconds(10));
        _cluster.Run(() => new StateExpiry(_rows, this).SweepAsync(_rows.Runtime.Now, default));
        _model.AsSpan().Replace(ShortLived, null);
    }

    private async Task<StoredRecord?> ReadAsync(int grain)
    {
        if (await _rows.ReadAsync(AddressOf(grain), default) is null && await _kept.FindAsync(grain, default) is { } kept)
        {
            await _rows.ChangeAsync(
                AddressOf(grain), default, kept.AdoptionBy(ChangeOf(Encoding.UTF8.GetString(kept.Row.Payload))), default);
        }
        return await _rows.ReadAsync(AddressOf(grain), default);
    }
}
