using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Compares each root type with the store before this silo first reads or writes it. Thread-safe.</summary>
internal sealed class TypeUses(TypeRecorder recorder, StateCodecs codecs, ProviderRuntime runtime)
{
    private readonly ConcurrentDictionary<StoredRoot, RootUse> _roots = new();

    /// <summary>The histories that have stored values, each with the fingerprint that this build has recorded there.
    /// </summary>
    private readonly ConcurrentDictionary<((StoredFormat, string) Key, string Fingerprint), bool> _served = new();

    /// <summary>The types in the roots whose writes are recorded.</summary>
    private readonly ConcurrentDictionary<(StoredFormat, Type), bool> _written = new();

    private readonly OnceEach<StoredRoot> _reads = new(runtime);
    private readonly OnceEach<StoredRoot> _writes = new(runtime);
    private readonly Lock _lock = new();

    public bool HasUnrecorded => !codecs.Classes.Used.IsEmpty;

    public bool IsReadable(StoredRoot root) => _roots.TryGetValue(root, out RootUse? use) && use.IsReadable;

    public bool IsWritable(StoredRoot root) =>
        _roots.TryGetValue(root, out RootUse? use) && use.IsWritable && !HotReload.HasChanges;

    public void RecordServed(IEnumerable<TypeShape> shapes)
    {
        foreach (TypeShape shape in shapes) _served[(shape.Key, shape.Fingerprint)] = true;
    }

    public async Task RequireReadableAsync(StoredRoot root, CancellationToken token)
    {
        RootUse use = UseOf(root);
        await _reads.RunAsync(root, async _ =>
        {
            if (!IsServed(use)) use.Refuse(await CompareAsync(use));
            use.IsReadable = use.Refusal is null;
        }, token);
        if (!use.IsReadable) throw new InvalidOperationException(use.Refusal);
    }

    public async Task RequireWritableAsync(StoredRoot root, CancellationToken token)
    {
        RootUse use = UseOf(root);
        if (HotReload.FindChanged(use.Types.Types.Select(one => one.Type)) is { } reloaded)
        {
            throw new InvalidOperationException($"A hot reload has changed the members of {reloaded}, and a write "
                + "would leave the new ones out. Nothing was written. Restart the application.");
        }
        await _writes.RunAsync(root, _ => RecordWriteAsync(use), token);
        if (use.Refusal is { } refusal) throw new InvalidOperationException(refusal);
    }

    /// <inheritdoc cref="ITypeCheck.RefreshAsync"/>
    public async Task RefreshAsync(StoredRoot root, CancellationToken token)
    {
        RootUse use = UseOf(root);
        if (use.Refusal is not null || use.Types.ErasingClasses.Count == 0) return;
        // A newer build may also have added the first member of a part.
        IEnumerable<TypeShape> parts = use.Types.Shapes.SelectMany(shapes => shapes);
        string versions = await recorder.Histories.ReadVersionsAsync(parts, token);
        if (versions == use.ComparedVersions) return;
        use.Refuse(await CompareAsync(use));
        use.ComparedVersions = versions;
    }

    /// <summary>A type leaves its queue only when it is recorded, so that concurrent writers wait for it too.</summary>
    public async Task RecordUsedAsync(CancellationToken token)
    {
        while (codecs.Classes.Used.TryPeek(out Type? type))
        {
            // The codecs also meet types that nobody writes, so only the write of a declared root is refused.
            var root = new StoredRoot(type, StoredFormat.Json);
            bool isRecorded = _written.ContainsKey((root.Format, MemberIds.DefinitionOf(type)));
            if (!isRecorded) await _writes.RunAsync(root, _ => RecordWriteAsync(UseOf(root)), token);
            RemoveUsed(type);
        }
    }

    private void RemoveUsed(Type first)
    {
        lock (_lock)
        {
            if (codecs.Classes.Used.TryPeek(out Type? head) && head == first) codecs.Classes.Used.TryDequeue(out _);
        }
    }

    private RootUse UseOf(StoredRoot root) =>
        _roots.GetOrAdd(root, static (root, recorder) => new(recorder.TypesOf([root])), recorder);

    private bool IsServed(RootUse use) => use.Shapes.All(shape => _served.ContainsKey((shape.Key, shape.Fingerprint)));

    private async Task<TypeChange[]> CompareAsync(RootUse use)
    {
        using SharedRows stored = await recorder.Histories.ReadAllAsync(default);
        return recorder.Compare(use.Types, stored).FindChanges();
    }

    private async Task RecordWriteAsync(RootUse use)
    {
        if (!IsServed(use))
        {
            use.Refuse(await recorder.RecordWriteAsync(use.Types, default));
            if (use.Refusal is null) RecordServed(use.Shapes);
        }
        foreach ((StoredFormat, Type) type in use.Types.Types) _written[type] = true;
        use.IsRecorded = true;
    }

    private sealed class RootUse(BuildTypes types)
    {
        private volatile string? _refusal;

        public BuildTypes Types => types;

        public TypeShape[] Shapes { get; } =
            [.. types.Shapes.SelectMany(parts => parts).Where(shape => shape.Members is not [])];

        public string? Refusal => _refusal;

        public bool IsReadable { get; set; }

        public bool IsRecorded { get; set; }

        public bool IsWritable => IsRecorded && _refusal is null;

        /// <summary>The versions of the histories at the last refresh.</summary>
        public string? ComparedVersions { get; set; }

        public void Refuse(TypeChange[] changes)
        {
            if (changes is []) return;
            _refusal = "Since this silo started, another build has stored values that this one would misread or erase. "
                + $"Nothing was written. {TypeCheck.List(changes)} Finish the deployment of that build.";
        }
    }
}
