using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>One connection's use of a client id. See <see cref="ClientIds"/>.</summary>
/// <param name="others">Returns the other silos that must agree.</param>
/// <param name="end">Ends the connection, if a caller with more rights is found after the id was admitted.</param>
internal sealed class ClientIdClaim(
    ClientIds ids, GatewayCaller caller, Func<IEnumerable<IClientIdPeer>> others, Action end) : IDisposable
{
    public const string Refusal = "it uses the id of a client that has more rights";

    /// <summary>
    /// A silo that hangs must not keep clients out. While it does not answer, it forwards no calls to this silo
    /// either, and its late answer still ends the connection.
    /// </summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private GrainId? _client;
    private bool _isRefused;
    private bool _isAdmitted;

    /// <exception cref="InvalidDataException">A caller with more rights uses the id.</exception>
    public async Task AdmitAsync(GrainId client)
    {
        _client = client;
        if (!ids.TryAdd(client, caller, Refuse)) throw new InvalidDataException(Refusal);
        Task answers = Task.WhenAll(others().Select(silo => AskAsync(silo, client)));
        // An administrator asks only to end the connections of others.
        if (caller.Access != Access.Administration)
            await answers.WaitAsync(AnswerTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (_isRefused) throw new InvalidDataException(Refusal);
            _isAdmitted = true;
        }
    }

    public void Dispose()
    {
        lock (_lock) _isAdmitted = false;
        if (_client is { } client) ids.Leave(client, caller);
    }

    private async Task AskAsync(IClientIdPeer silo, GrainId client)
    {
        Task<bool> answer = silo.TryClaim(client, caller.Identity, (byte)caller.Access);
        // The call fails if that silo is gone, or runs 0.8.0 and has not sent its manifest yet.
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (answer.IsCompletedSuccessfully && !await answer) Refuse();
    }

    private void Refuse()
    {
        lock (_lock)
        {
            _isRefused = true;
            if (!_isAdmitted) return;
            _isAdmitted = false;
        }
        end();
    }
}
