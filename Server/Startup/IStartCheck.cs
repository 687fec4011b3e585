namespace Orleans.Raft.Server;

/// <summary>Looks at the store once it serves, before the application can write to it.</summary>
internal interface IStartCheck
{
    Task RunAsync(CancellationToken cancellationToken);
}
