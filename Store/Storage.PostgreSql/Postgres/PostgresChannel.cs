using Npgsql;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// A connection that runs one command at a time. It is opened on demand and discarded after any failure. The server's
/// settings and identity are checked on every new connection.
/// </summary>
internal sealed class PostgresChannel(PostgresOptions options, string description) : IAsyncDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly CancellationTokenSource _closing = new();
    private readonly Dictionary<string, NpgsqlCommand> _prepared = [];
    private readonly SlotSql _sql = new(SlotName.Parse(options.Slot));
    private NpgsqlConnection? _connection;
    private int _session;

    // Set if the command under way was committed without waiting for a synchronous standby.
    private string? _warning;

    /// <summary>The name that the server shows for all connections to a slot.</summary>
    public static string NameOf(string slot) => $"orleans-raft/{SlotName.Parse(slot)}";

    public static NpgsqlConnection MakeConnection(PostgresOptions options) => new(
        new NpgsqlConnectionStringBuilder(options.ConnectionString)
        {
            ApplicationName = NameOf(options.Slot),
            Pooling = false,
            Enlist = false,
            Timeout = (int)options.ConnectTimeout.TotalSeconds,
            CommandTimeout = (int)options.CommandTimeout.TotalSeconds,
            CancellationTimeout = -1, // An unresponsive server would not answer a cancellation either.
        }.ConnectionString);

    public async ValueTask<T> UseAsync<T>(Func<PostgresChannel, CancellationToken, Task<T>> work)
    {
        ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
        CancellationToken closing = _closing.Token;
        bool entered = false;
        try
        {
            await _turn.WaitAsync(closing);
            entered = true;
            if (_connection is null) await ConnectAsync(closing);
            _warning = null;
            T result = await work(this, closing);
            return _warning is not { } warning
                ? result
                : throw new DatabaseException(DatabaseFailure.Unavailable, $"{description} warned: {warning}");
        }
        catch (Exception exception)
        {
            if (entered) await DropAsync();
            Exception known = PostgresErrors.From(exception, description);
            if (known == exception) throw;
            throw known;
        }
        finally
        {
            if (entered) _turn.Release();
        }
    }

    /// <summary>
    /// Runs a scalar query that is prepared once per connection. The session's backend process id is appended as the
    /// last parameter, so that the query can detect a pooler that shares sessions between connections. Prepared
    /// statements have generic names such as <c>_p1</c>, so in a shared session the name could refer to another slot's
    /// statement.
    /// </summary>
    /// <param name="sql">
    /// The query. It must return null if it runs in a different session than its last parameter specifies.
    /// </param>
    public async Task<T> AskPreparedAsync<T>(string sql, Action<NpgsqlParameterCollection> declare,
        Action<NpgsqlParameterCollection> fill, CancellationToken cancellationToken)
    {
        if (!_prepared.TryGetValue(sql, out NpgsqlCommand? command))
        {
            command = Command(sql);
            declare(command.Parameters);
            command.Parameters.Add(new NpgsqlParameter { Value = _session });
            await command.PrepareAsync(cancellationToken);
            _prepared[sql] = command;
        }
        fill(command.Parameters);
        return await command.ExecuteScalarAsync(cancellationToken) is T answer ? answer
            : throw PostgresErrors.SharedSession(description);
    }

    public NpgsqlCommand Command(string sql, params object[] values) => Command(_connection!, sql, values);

    public static NpgsqlCommand Command(NpgsqlConnection connection, string sql, params object[] values)
    {
        NpgsqlCommand command = connection.CreateCommand();
#pragma warning disable CA2100 // The SQL comes from this program, and the schema's name was checked.
        command.CommandText = sql;
#pragma warning restore CA2100
        foreach (object value in values) command.Parameters.Add(new NpgsqlParameter { Value = value });
        return command;
    }

    public Task<NpgsqlTransaction> BeginAsync(System.Data.IsolationLevel level, CancellationToken cancellationToken) =>
        _connection!.BeginTransactionAsync(level, cancellationToken).AsTask();

    public async ValueTask DisposeAsync()
    {
        if (_closing.IsCancellationRequested) return;
        await _closing.CancelAsync();
        await _turn.WaitAsync(); // Waits until the cancelled command has thrown.
        await DropAsync();
    }

    private async Task ConnectAsync(CancellationToken cancellationToken)
    {
        _connection = MakeConnection(options);
        _connection.Notice += (_, notice) =>
        {
            if (PostgresErrors.IsUnreplicated(notice.Notice)) _warning = notice.Notice.MessageText;
        };
        await _connection.OpenAsync(cancellationToken);
        ServerState server = await ServerState.ReadAsync(_connection, cancellationToken);
        server.RequireSafe(description);
        _session = server.Session;
        await using (NpgsqlCommand identity = Command(_sql.Identity))
        await using (NpgsqlDataReader reader = await identity.ExecuteReaderAsync(cancellationToken))
        {
            if (!await reader.ReadAsync(cancellationToken))
                throw PostgresErrors.Schema(description, "The table 'store' is empty");
            PostgresErrors.RequireVersion(description, reader.GetInt32(0), SlotSql.Format);
            server.RequireSame(description, options.Slot, reader.GetInt64(2), reader.GetInt32(3));
        }
        await using NpgsqlCommand pin = Command(SlotSql.Pin);
        await pin.ExecuteNonQueryAsync(cancellationToken);
    }

    private async ValueTask DropAsync()
    {
        foreach (NpgsqlCommand command in _prepared.Values) await command.DisposeAsync();
        _prepared.Clear();
        if (_connection is { } connection) await connection.DisposeAsync();
        _connection = null;
    }
}
