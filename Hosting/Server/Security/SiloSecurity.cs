using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// A silo's secret, certificates and access rules. The last two are kept up to date with their files.
/// </summary>
internal sealed class SiloSecurity : IDisposable
{
    private readonly ReloadTimer? _timer;
    private readonly bool _isLoopback;

    /// <param name="isLoopback">Whether the silo listens only on loopback.</param>
    /// <param name="before">What the silo's directory says about its last run.</param>
    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    public SiloSecurity(
        OrleansRaftSiloSecurityOptions options, ILogger logger, bool isLoopback = true, Exposure? before = null)
    {
        (Logger, _isLoopback) = (logger, isLoopback);
        Secret = options.ReadSecret() with
        {
            Earlier =
                SecretSetting.Read(nameof(options.EarlierSecret), options.EarlierSecret, options.EarlierSecretFile)
                .Accepted,
        };
        SharedKey[] keys = [.. Secret.Accepted.Select(text => SharedKey.Of(text, isSecret: true))];
        bool servesOnlyHttp = keys.Length > 0 && options.TlsCa is null;
        if (options.UsesTls || options.TlsOptionalClientCert)
            Certificates = new AuthorityTls(options, isSilo: true, servesOnlyHttp);
        AuthorityTls? authority = servesOnlyHttp ? null : Certificates;
        Tls = new ClusterTls(authority, () => keys,
            authority is null ? ClosingRules.AtStart(before, isLoopback, Secret.ListsNone) : new(Closing.Closed))
        {
            Clients = options.TlsOptionalClientCert ? TlsPeer.Anybody : TlsPeer.Certified,
            ChecksAccounts = isLoopback && !Secret.ListsNone,
        };
        Rules = new AccessRules(options, keys);
        Tls.Callers.MayStay = caller => caller.IsPlain
            ? Tls.AllowsPlain
            : caller.Key is null || Rules.OfKey(caller.Key) != Access.None;
        Tls.Closing.Changed += Tls.Callers.Review;
        if (Certificates is null && (options.AdminTokenFile ?? options.DataTokenFile) is null) return;
        _timer = new ReloadTimer(() =>
        {
            Certificates?.Refresh(logger);
            Rules.Refresh(logger);
            Tls.Callers.Review();
        });
    }

    public ClusterSecret Secret { get; }

    public ClusterTls Tls { get; }

    /// <summary>Null without <c>TlsCert</c>.</summary>
    public AuthorityTls? Certificates { get; }

    public AccessRules Rules { get; }

    /// <summary>Whether the silo has no secret, certificate or access rule.</summary>
    public bool IsOpen => !Tls.HasCredentials && Rules.Everybody == Access.Administration;

    public ILogger Logger { get; }

    /// <summary>What the silo's directory must say about this run.</summary>
    public Exposure Exposure => Tls.AllowsPlain ? Tls.ChecksAccounts ? Exposure.Loopback : Exposure.Open
        : Tls.Closing.Value == Closing.Undecided ? Exposure.Undecided : Exposure.Closed;

    /// <summary>Why anybody who reaches the silo can use it; null if that is not so.</summary>
    public string? WhyOpen =>
        _isLoopback && !Secret.ListsNone ? null
        : Secret.ListsNone && Tls.AllowsPlain ? SiloProtection.OpenByChoice
        : Tls.AllowsPlain ? "the cluster is still open, and 'kv secret' says why"
        : Tls is { Clients: TlsPeer.Anybody, OwnKeys: [] } && Rules.Everybody != Access.None
            ? "the cluster is open, because its clients need neither a certificate nor a token"
        : null;

    /// <summary>Why the silo admits other callers than its operator may believe; null if it does not.</summary>
    public string? Problem => Rules.WhyNotAsSet ?? Certificates?.WhyStale ?? WhyOpen;

    /// <summary>Whether the silo has certificates, and serves no caller that has neither a certificate nor a token.
    /// </summary>
    public bool IsClosedByCertificates =>
        Certificates is not null && (Tls.Clients == TlsPeer.Certified || Rules.Everybody == Access.None);

    /// <summary>Whether the traffic of this silo is encrypted, and plain callers are refused.</summary>
    public bool IsEncrypted => !Tls.AllowsPlain;

    public SiloProtection Protection => new(() => Certificates?.CertificateEnd, () => Problem ?? Certificates?.Notice)
    {
        IsEncrypted = () => IsEncrypted,
    };

    /// <summary>Whether a caller with TLS and without a token gets <see cref="AccessRules.Everybody"/>.</summary>
    public bool Trusts(TlsHandshake tls) => tls.Peer is not null || (tls.Key is null && Secret.Current is null);

    public void Dispose() => _timer?.Dispose();
}
