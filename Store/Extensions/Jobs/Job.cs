namespace Orleans.Raft.Extensions;

/// <summary>
/// Background work that <see cref="JobRunner"/> repeats on every host. A run may fail at any point, because the next
/// one does its work. If one silo is enough, a job uses <see cref="JobTurns"/>.
/// </summary>
/// <param name="name">Shown by <c>status</c>.</param>
/// <param name="pause">The time before the first run, and between two runs.</param>
internal abstract class Job(string name, TimeSpan pause)
{
    public string Name => name;

    public TimeSpan Pause { get; protected set; } = pause;

    /// <summary>False if this host's settings leave nothing to do.</summary>
    public virtual bool IsNeeded => true;

    /// <summary>Whether the job waits for the <see cref="JobGate"/>.</summary>
    public virtual bool ServesApplication => true;

    /// <summary>Whether the job is done for good.</summary>
    public bool HasEnded { get; protected set; }

    /// <summary>Runs while the host starts. An exception stops the start.</summary>
    public virtual void Check()
    {
    }

    public abstract Task RunAsync(CancellationToken token);
}

/// <summary>Waits while the silo runs no application, as in a standby.</summary>
internal delegate Task JobGate(CancellationToken token);

/// <summary>A job cannot do its work yet, and waits for something that is expected to come.</summary>
internal sealed class JobWaitsException(string reason) : Exception(reason);
