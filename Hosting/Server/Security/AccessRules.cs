using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Which secrets, tokens and certificates give which access. Thread-safe.</summary>
internal sealed class AccessRules
{
    private readonly IReadOnlyList<SharedKey> _secrets;
    private readonly CertificateNames _adminNames;
    private readonly CertificateNames _dataNames;
    private readonly Reloaded<SetTokens> _adminTokens;
    private readonly Reloaded<SetTokens> _dataTokens;
    private readonly string _keysOfTokens;
    private volatile StoredTokens? _stored;

    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    public AccessRules(OrleansRaftSiloSecurityOptions options, IReadOnlyList<SharedKey>? secrets = null)
    {
        _secrets = secrets ?? [];
        var admin = SettingSource.OfSecret(nameof(options.AdminToken), options.AdminToken, options.AdminTokenFile);
        var data = SettingSource.OfSecret(nameof(options.DataToken), options.DataToken, options.DataTokenFile);
        _adminNames = new CertificateNames(nameof(options.AdminNames), options.AdminNames);
        _dataNames = new CertificateNames(nameof(options.DataNames), options.DataNames);
        (_adminTokens, _dataTokens) = (Load(admin), Load(data));
        _keysOfTokens = $"{admin.Key} and {data.Key}";
        // A file can come to this state while the silo runs, and the next start must not fail then.
        if (HasTokenInBothRoles && !admin.IsFile && !data.IsFile)
            throw data.Refuse($"has a token that {admin.Key} has too");
        bool hasAdministrators = admin.IsSet || _adminNames.IsSet, hasAuthority = options.TlsCa is not null;
        Everybody = data.IsSet || _dataNames.IsSet ? Access.None
            : hasAdministrators ? Access.Data : Access.Administration;
        if ((_adminNames.IsSet || _dataNames.IsSet) && !hasAuthority)
            throw new SecuritySettingException(
                _adminNames.IsSet ? nameof(options.AdminNames) : nameof(options.DataNames),
                "needs TLS; set TlsCert and TlsCa");
        if (Everybody == Access.None && !hasAdministrators && _secrets.Count == 0)
            throw new SecuritySettingException(data.IsSet ? data.Key : nameof(options.DataNames),
                "needs an administrator too; set Secret, AdminTokenFile, AdminToken or AdminNames");
        if ((Everybody != Access.Administration || _secrets.Count > 0) && hasAuthority && options.TlsSiloNames is null)
            throw new SecuritySettingException(nameof(options.TlsSiloNames), "is missing; list the names in the silos' "
                + "certificates, or a client could connect as a silo and avoid the access rules");
    }

    /// <summary>
    /// The access of a caller without a known token or name, if a port admits it at all: in an open cluster, on
    /// loopback, or with a certificate of the authority.
    /// </summary>
    public Access Everybody { get; }

    /// <summary>The tokens of <c>kv token</c>; null until the silo has read them from the store.</summary>
    public StoredTokens? Stored { get => _stored; set => _stored = value; }

    /// <summary>Why the tokens do not have the access that their files give them; null if they do.</summary>
    public string? WhyNotAsSet => _adminTokens.WhyStale ?? _dataTokens.WhyStale
        ?? (HasTokenInBothRoles ? $"a token is in both {_keysOfTokens}, so it is only an application's" : null);

    private bool HasTokenInBothRoles => _dataTokens.Value.Hashes.Overlaps(_adminTokens.Value.Hashes);

    /// <summary>Tokens are compared by their hashes, so that timing a comparison reveals nothing about them.</summary>
    public static string Hash(string token) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    /// <summary>None without a listed name.</summary>
    public Access OfName(X509Certificate2? trusted) => _adminNames.Match(trusted) ? Access.Administration
        : _dataNames.Match(trusted) ? Access.Data : Access.None;

    /// <summary>The access of a token in the settings. One that is in both files gives only access to data.</summary>
    public Access OfToken(string? hash) => hash is null ? Access.None
        : _dataTokens.Value.Hashes.Contains(hash) ? Access.Data
        : _adminTokens.Value.Hashes.Contains(hash) ? Access.Administration : Access.None;

    /// <param name="proven">A key whose proof the caller has shown.</param>
    public Access OfKey(SharedKey? proven) =>
        proven is null ? Access.None : proven.IsSecret ? Access.Administration : FindToken(proven.Id).Access;

    public (SharedKey? Key, Access Access) FindToken(string id) =>
        _dataTokens.Value.Keys.TryGetValue(id, out SharedKey? key) ? (key, Access.Data)
        : _adminTokens.Value.Keys.TryGetValue(id, out key) ? (key, Access.Administration)
        : _stored is { } stored && stored.Valid.TryGetValue(id, out StoredToken? token) ? (token.Key, token.Info.Access)
        : (null, Access.None);

    /// <summary>The key of a secret or a token that a caller has sent as text; null if it is unknown.</summary>
    public SharedKey? Prove(string? text)
    {
        if (text is not { Length: >= SecretText.MinLength }) return null;
        var shown = SharedKey.Of(new SecretText(text), isSecret: false);
        SharedKey? known = _secrets.FirstOrDefault(secret => secret.Id == shown.Id) ?? FindToken(shown.Id).Key;
        return known is not null && known.IsProvenBy(shown.Proof.Span) ? known : null;
    }

    public void Refresh(ILogger logger)
    {
        _adminTokens.Refresh(logger);
        _dataTokens.Refresh(logger);
    }

    /// <summary>A file may be empty, because removing its last token revokes that token.</summary>
    private static Reloaded<SetTokens> Load(SettingSource source) =>
        new("tokens", [source], files => new SetTokens(TokenList.Parse(source, files[0], mayBeEmpty: source.IsFile)));

    /// <summary>The tokens of one setting.</summary>
    private sealed class SetTokens(string[] tokens)
    {
        public HashSet<string> Hashes { get; } = [.. tokens.Select(Hash)];

        /// <summary>The keys of those that give TLS by themselves.</summary>
        public Dictionary<string, SharedKey> Keys { get; } = tokens.Distinct().Where(SecretText.IsToken)
            .Select(token => SharedKey.Of(new SecretText(token), isSecret: false)).ToDictionary(key => key.Id);
    }
}
