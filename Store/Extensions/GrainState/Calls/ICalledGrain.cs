namespace Orleans.Raft.Extensions;

/// <summary>The activation that serves one <see cref="CallDelivery"/>.</summary>
internal interface ICalledGrain
{
    /// <summary>Whether another method would see all that the methods so far have done.</summary>
    bool CanRunMore { get; }

    /// <summary>Returns the call's method with its arguments. Throws if this build cannot run it.</summary>
    ValueTask<Func<Task>> ReadAsync(StagedCall staged);

    /// <summary>Runs methods as one atomic call, and finds what they have changed.</summary>
    Task RunAsync(Func<Task> methods);

    /// <summary>Adds a call to the next commit.</summary>
    void Stage(StagedCall staged);

    /// <summary>
    /// Stores the changes, what is staged, and the plan. Requires the versions of all states, also of those that have
    /// not changed. Throws if the commit is refused.
    /// </summary>
    Task CommitAsync(WritePlan plan);

    /// <summary>Puts the states back, and drops what is staged.</summary>
    Task UndoAsync();

    /// <summary>Ends the activation before it serves another call.</summary>
    void Retire();

    /// <summary>Whether a failure says nothing about the call itself, so that a later attempt may succeed.</summary>
    bool IsOutage(Exception failure);

    /// <summary>Whether a commit may yet be stored, or might succeed in another activation.</summary>
    bool IsUnsettled(Exception failure);
}
