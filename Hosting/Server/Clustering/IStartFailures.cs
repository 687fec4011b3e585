namespace Orleans.Raft.Server;

/// <summary>Tells an application's user why its start has failed.</summary>
internal interface IStartFailures
{
    /// <summary>For a failure that the host does not log. Call it before the exception leaves the start.</summary>
    void Report(Exception failure);
}
