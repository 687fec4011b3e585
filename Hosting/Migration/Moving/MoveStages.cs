using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

internal enum MoveDirection
{
    In,
    Out,
}

/// <summary>The rows by which all silos agree on the progress of one provider's move.</summary>
/// <remarks>
/// Invariant: a write that went to one side alone is acknowledged only if the stage still allowed that afterwards. So
/// whoever sees the next stage also sees that write.
/// </remarks>
internal sealed class MoveStages(string name, MoveDirection direction, IOptions<ClusterOptions> cluster,
    Late<SiloStates> states, Named<IGrainStorage> storages, Late<IReminderTable> reminders,
    Late<ManifestArrival> arrival, Late<IClusterMembershipService> membership, Late<IClusterManifestProvider> manifests)
    : IArrivingStates
{
    private static readonly ReadOnlyMemory<byte> Present = "1"u8.ToArray();

    private volatile bool _hasLeftPrepared;
    private volatile bool _isFinished;
    private volatile bool _mirrors;

    public MoveDirection Direction => direction;

    public MoveKeys Keys { get; } = new(ProviderKeys.Part(cluster.Value.ServiceId), ProviderKeys.Part(name));

    /// <summary>The provider's states in the store.</summary>
    public StateFilter States { get; } =
        new(ProviderKeys.Part(cluster.Value.ServiceId), ProviderKeys.Part(name));

    /// <summary>Whether the last read of the stage has found it finished.</summary>
    public bool IsKnownFinished => _isFinished;

    public bool MovesStates => storages.Find(name) is MovingGrainStorage;

    public bool MovesReminders => name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
        && reminders.OrNull is MovingReminderTable;

    public IKeyValueStore Store => field ??= states.Value.Rows.Store;

    public MoveRows Rows => field ??= new(Store, states.Value.Rows.Records, Keys);

    public MoveExit Exit => field ??= NewExit(new($"the grain storage '{name}'", name, Keys.Left,
        new(MoveStage.Finished, HasStates: true, HasReminders: false), MovesStates));

    public MoveExit ReminderExit => field ??= NewExit(new("the reminders", ElsewhereRow.Reminders,
        Keys.LeftReminders, new(MoveStage.Finished, HasStates: false, HasReminders: true), MovesReminders));

    public async Task<MoveStage> ReadAsync(CancellationToken token)
    {
        if (_isFinished) return MoveStage.Finished;
        MoveStage stage = await Rows.ReadStageAsync(token) ?? await CreateAsync(token);
        if (direction == MoveDirection.In && !_hasLeftPrepared && stage > MoveStage.Prepared
            && await MirrorsAsync(token))
            throw Outdated();
        if (stage > MoveStage.Prepared) _hasLeftPrepared = true;
        if (stage == MoveStage.Finished) _isFinished = true;
        return stage;
    }

    public async ValueTask<bool> HaveArrivedAsync(CancellationToken token) =>
        _isFinished || await ReadAsync(token) == MoveStage.Finished;

    public async ValueTask<bool> IsPreparedAsync(CancellationToken token) =>
        !_hasLeftPrepared && await ReadAsync(token) == MoveStage.Prepared;

    /// <summary>Whether a write to the store must reach the other provider too before it is acknowledged.</summary>
    public async ValueTask<bool> MirrorsAsync(CancellationToken token)
    {
        if (!_mirrors && await Store.GetAsync(Keys.Mirrors, default, token) is not null) _mirrors = true;
        return _mirrors;
    }

    public async Task<bool> HasBegunAsync(CancellationToken token) =>
        direction == MoveDirection.In ? !await IsPreparedAsync(token) : await MirrorsAsync(token);

    /// <summary>Every silo that uses the provider must take part in the move by now.</summary>
    public async Task BeginAsync(CancellationToken token)
    {
        await ReadAsync(token);
        if (direction == MoveDirection.In) await AdvanceAsync(MoveStage.Prepared, MoveStage.Moving, token);
        else await Store.PutAsync(Keys.Mirrors, Present, cancellationToken: token);
    }

    /// <summary>Notes what the move has. Once it has begun, a silo that has only the other provider for that is refused.
    /// </summary>
    public async Task NotePartsAsync(CancellationToken token)
    {
        if (direction == MoveDirection.Out) return;
        MoveGuard guard = states.Value.NewMoveGuard();
        if (MovesStates) await guard.RecordMoveAsync(name, token);
        if (MovesReminders) await guard.RecordMoveAsync(ElsewhereRow.Reminders, token);
    }

    /// <summary>Notes whether the move may finish.</summary>
    public async Task NoteComparedAsync(bool isComplete, CancellationToken token)
    {
        // An application may copy and finish before the silo's background jobs have run.
        await NotePartsAsync(token);
        if (isComplete) await Store.PutAsync(Rows.ComparedKey, Present, cancellationToken: token);
        else await Store.DeleteAsync(Rows.ComparedKey, cancellationToken: token);
    }

    /// <summary>Notes whether the background copy has work. Only a complete copy ends that.</summary>
    public Task NoteCopyDueAsync(bool isDue, CancellationToken token) => isDue
        ? Store.PutAsync(Keys.Of("due"), Present, cancellationToken: token)
        : Store.DeleteAsync(Keys.Of("due"), cancellationToken: token);

    public async Task<bool> IsCopyDueAsync(CancellationToken token) =>
        (await Rows.HasAsync(Keys.Of("due"), token) || await Rows.HasAsync(Keys.Outsiders, token))
        && !await HaveArrivedAsync(token);

    /// <summary>Runs the steps after a write. Their failure must not say that nothing was changed.</summary>
    public static async Task<T> AfterWriteAsync<T>(Func<Task<T>> steps)
    {
        try
        {
            return await steps();
        }
        catch (KeyValueException failure) when (failure is not OutcomeUnknownException)
        {
            throw new OutcomeUnknownException(
                $"The write has reached only one of two providers. {failure.Message}", failure);
        }
    }

    /// <summary>After the move, rows are deleted for good. A delayed import must not bring one back.</summary>
    public WritePlan RequireMoving() => new WritePlan().RequireValue(Keys.Stage, Encode(MoveStage.Moving), Reason.Move);

    private static byte[] Encode(MoveStage stage) => [(byte)stage];

    private InvalidOperationException Outdated() =>
        new($"The store has had states of the grain storage '{name}' before, "
        + "which would hide those of the other provider. If they are current, remove MoveIntoOrleansRaft. "
        + "If not, begin with a new store.");

    private Task<CompareAndSetResult> AdvanceAsync(MoveStage? from, MoveStage to, CancellationToken token) =>
        Store.CompareAndSetAsync(
            Keys.Stage, from is { } stage ? Encode(stage) : null, Encode(to), cancellationToken: token);

    private async Task<MoveStage> CreateAsync(CancellationToken token)
    {
        bool hasStates = direction == MoveDirection.In
            && await new StateBrowser(Store).ListAsync(States, keysOnly: true, token: token).AnyAsync(token);
        if (!hasStates)
        {
            await AdvanceAsync(null, direction == MoveDirection.In ? MoveStage.Prepared : MoveStage.Finished, token);
        }
        else if (await Store.GetAsync(Keys.Stage, default, token) is null)
        {
            throw Outdated();
        }
        return await ReadAsync(token);
    }

    private MoveExit NewExit(MovedPart part) => new(name, this, part, arrival, membership, manifests);
}
