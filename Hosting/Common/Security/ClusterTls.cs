using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>
/// How one silo or client secures Orleans' connections and those to seeds: with keys from the secret or a token, with
/// certificates of the team's own authority, with both, or not at all. Thread-safe.
/// </summary>
/// <param name="authority">Null without the <c>Tls</c> settings.</param>
/// <param name="ownKeys">Returns the keys that this process offers when it calls a silo.</param>
internal sealed class ClusterTls(AuthorityTls? authority, Func<IReadOnlyList<SharedKey>> ownKeys, ClosingState closing)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    public AuthorityTls? Authority => authority;

    public IReadOnlyList<SharedKey> OwnKeys => ownKeys();

    public ClosingState Closing => closing;

    /// <summary>Which callers with certificates a silo accepts on the ports that clients use.</summary>
    public TlsPeer Clients { get; init; } = TlsPeer.Certified;

    /// <summary>Whether a silo serves plain callers only if they belong to its own account or to root.</summary>
    public bool ChecksAccounts { get; init; }

    /// <summary>Finds the key of a token's id, or null if the silo has no such token.</summary>
    /// <remarks>It throws a <see cref="TimeoutException"/> if the silo cannot read its tokens yet.</remarks>
    public Func<string, CancellationToken, Task<SharedKey?>> FindToken { get; set; } =
        (_, _) => Task.FromResult<SharedKey?>(null);

    public Callers Callers { get; } = new(TimeProvider.System);

    public bool HasCredentials => authority is not null || OwnKeys.Count > 0;

    public bool AllowsPlain => !HasCredentials || (authority is null && closing.Value == Common.Closing.Open);

    /// <summary>What a silo that allows no plain traffic tells a plain caller.</summary>
    public string PlainRefusal => OwnKeys.Count == 0
        ? "it accepts only TLS"
        : "the cluster is closed, so a client needs a token from 'kv token' in OrleansRaft:Token, or else the secret "
            + "in OrleansRaft:Secret";

    /// <summary>What such a silo logs about that caller.</summary>
    public string PlainProblem => OwnKeys.Count == 0 ? "it does not use TLS" : "it has neither the secret nor a token";

    public TlsHandshake Begin(TlsPeer expected) => new(this, expected);

    public bool IsStranger(EndPoint? local, EndPoint? caller) =>
        ChecksAccounts && LocalAccounts.IsStranger(local, caller);

    /// <summary>
    /// Whether a connection to a silo uses TLS. While the cluster is open, a second connection finds out
    /// whether that silo has the secret too. A silo that is merely slow does not cause plain traffic.
    /// </summary>
    /// <exception cref="SocketException">The second connection cannot be made.</exception>
    /// <exception cref="OperationCanceledException">The silo has not answered in time.</exception>
    public async ValueTask<bool> UsesTlsTowardsAsync(EndPoint silo, CancellationToken cancellationToken)
    {
        if (!HasCredentials) return false;
        if (!AllowsPlain) return true;
        bool hasSecret = await ProbeAsync(silo, cancellationToken).ConfigureAwait(false);
        // The cluster may have closed during the probe.
        return hasSecret || !AllowsPlain;
    }

    /// <returns>Whether a handshake with the silo has succeeded.</returns>
    private async Task<bool> ProbeAsync(EndPoint silo, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ProbeTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(silo, limit.Token).ConfigureAwait(false);
        TlsHandshake handshake = Begin(TlsPeer.Silo);
        try
        {
            using Stream secured =
                await handshake.ConnectAsync(new NetworkStream(socket), limit.Token).ConfigureAwait(false);
            return true;
        }
        catch (AuthenticationException)
        {
            return false;
        }
    }
}
