using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>One connection's use of a client id. See <see cref="ClientIds"/>.</summary>
/// <param name="others">Returns the other silos that must agree.</param>
/// <param name="end">Ends the connection, if a caller with more rights is found after the id was admitted.</param>
internal sealed partial class ClientIdClaim(ClientIds ids, GatewayCaller caller,
    Func<IEnumerable<IClientIdPeer>> others, ILogger logger, Action end) : IDisposable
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
        try
        {
            if (!await silo.TryClaim(client, caller.Identity, (byte)caller.Access)) Refuse();
        }
        catch (Exception failure)
        {
            // A silo that is gone, or that runs 0.8.0 and has not sent its manifest yet, must not keep clients out.
            LogNoAnswer(logger, Outages.IsKnown(failure) ? LogLevel.Debug : LogLevel.Warning, caller, failure.Message);
        }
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

    [LoggerMessage(EventId = 312, Message = "Another silo could not say who uses the id of the client {Caller}: {Reason}")]
    private static partial void LogNoAnswer(ILogger logger, LogLevel level, GatewayCaller caller, string reason);
}
