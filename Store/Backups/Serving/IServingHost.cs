using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>The silo around a <see cref="ServingDriver"/>, or the simulator's model of one.</summary>
internal interface IServingHost : ILogEvents
{
    string Name { get; }

    /// <summary>Tells this cluster from another, also after the loss of all disks.</summary>
    string Seeds { get; }

    /// <summary>This silo's replicas of data groups.</summary>
    IEnumerable<ILocalReplica> Replicas { get; }

    /// <summary>The keys of the locks that <see cref="TryAloneAsync"/> takes.</summary>
    KeyRange Locks { get; }

    /// <inheritdoc cref="StartRestore.FillSplitBytes"/>
    long? FillSplitBytes { get; }

    bool StoresData { get; }

    /// <summary>What speaks against beginning a store in this silo's directory.</summary>
    IEnumerable<Evidence> DirectoryEvidence { get; }

    Task<Observation.Surveyed> SurveyAsync();

    /// <summary>Does the work unless another silo is doing it, and returns whether this silo has done it.</summary>
    Task<bool> TryAloneAsync(string name, Func<CancellationToken, Task> work, CancellationToken token);

    /// <summary>Does the host's part of a phase. A failure before it serves refuses the silo.</summary>
    Task EnterAsync(ServingPhase phase, CancellationToken token);

    /// <summary>Gets every step, in order. It must not block.</summary>
    void Publish(ServingState before, ServingState after);

    void Note(ScheduleRecord? record);

    /// <summary>Shows the progress of a restore, and returns the time that is left.</summary>
    TimeSpan? NoteWork(string work, long done, long total);
}
