using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>A client's level of access. Each level includes those before it.</summary>
internal enum Access
{
    None,
    Data,
    Administration,
}

/// <summary>Which tokens and certificates give which access.</summary>
internal sealed class AccessRules
{
    private readonly CertificateNames _adminNames;
    private readonly CertificateNames _dataNames;
    private readonly Reloaded<HashSet<string>> _adminTokens;
    private readonly Reloaded<HashSet<string>> _dataTokens;

    /// <exception cref="SecuritySettingException">A setting or its file cannot be used.</exception>
    public AccessRules(OrleansRaftSiloSecurityOptions options)
    {
        var admin = SettingSource.OfSecret(nameof(options.AdminToken), options.AdminToken, options.AdminTokenFile);
        var data = SettingSource.OfSecret(nameof(options.DataToken), options.DataToken, options.DataTokenFile);
        _adminNames = new CertificateNames(nameof(options.AdminNames), options.AdminNames);
        _dataNames = new CertificateNames(nameof(options.DataNames), options.DataNames);
        (_adminTokens, _dataTokens) = (LoadHashes(admin), LoadHashes(data));
        if (_dataTokens.Value.Overlaps(_adminTokens.Value)) throw data.Refuse($"has a token that {admin.Key} has too");
        bool hasAdministrators = admin.IsSet || _adminNames.IsSet;
        Everybody = data.IsSet || _dataNames.IsSet ? Access.None
            : hasAdministrators ? Access.Data : Access.Administration;
        if ((_adminNames.IsSet || _dataNames.IsSet) && !options.UsesTls)
            throw new SecuritySettingException(
                _adminNames.IsSet ? nameof(options.AdminNames) : nameof(options.DataNames), "needs TLS; set TlsCert");
        if (Everybody == Access.None && !hasAdministrators)
            throw new SecuritySettingException(data.IsSet ? data.Key : nameof(options.DataNames),
                "needs an administrator too; set AdminTokenFile, AdminToken or AdminNames");
        if (hasAdministrators && options.UsesTls && options.TlsSiloNames is null)
            throw new SecuritySettingException(nameof(options.TlsSiloNames), "is missing; list the names in the silos' "
                + "certificates, or a client could connect as a silo and avoid the access rules");
    }

    /// <summary>The access of a client without a known token or name.</summary>
    public Access Everybody { get; }

    /// <summary>Tokens are compared by their hashes, so that timing a comparison reveals nothing about them.</summary>
    public static string Hash(string token) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token)));

    public Access OfCertificate(X509Certificate2? trusted) => _adminNames.Match(trusted) ? Access.Administration
        : _dataNames.Match(trusted) ? Access.Data : Everybody;

    /// <summary>A token that is in both files gives only access to data.</summary>
    public Access OfToken(string? hash) => hash is null ? Access.None
        : _dataTokens.Value.Contains(hash) ? Access.Data
        : _adminTokens.Value.Contains(hash) ? Access.Administration : Access.None;

    public void Refresh(ILogger logger)
    {
        _adminTokens.Refresh(logger);
        _dataTokens.Refresh(logger);
    }

    /// <summary>An empty file is refused at the start. Emptying the file later revokes all its tokens.</summary>
    private static Reloaded<HashSet<string>> LoadHashes(SettingSource source)
    {
        TokenList.Parse(source, source.Read());
        return new("tokens", [source], files => [.. TokenList.Parse(source, files[0], mayBeEmpty: true).Select(Hash)]);
    }
}
