namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>How a <see cref="PostgresSlotDatabase"/> uses its connections.</summary>
internal sealed record PostgresOptions
{
    /// <summary>
    /// The Npgsql connection string, with user, password, host, port and database. Pooling is not used.
    /// </summary>
    public required string ConnectionString { get; init; }

    /// <summary>The slot's name, which equals the node's name. The schema has the same name in lower case.</summary>
    public required string Slot { get; init; }

    /// <summary>How long a new connection may take. Default 5 s; whole seconds.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the server may take for one flush, confirmation or chunk before the connection is replaced. Default 10
    /// s; whole seconds.
    /// </summary>
    public TimeSpan CommandTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long the server may take to send everything that a slot holds. Default 10 min; whole
    /// seconds.</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromMinutes(10);
}
