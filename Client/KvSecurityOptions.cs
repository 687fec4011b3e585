using System.CommandLine;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.Client;

/// <summary>The options of <c>kv</c> for its token, the secret and TLS. They override the same settings in the
/// environment.</summary>
internal sealed class KvSecurityOptions
{
    private static readonly (string Key, string Description)[] Settings =
    [
        ("TokenFile", "The file with a token from 'kv token'. OrleansRaft__Token may hold the token instead."),
        ("SecretFile", "The file with the cluster's secret. OrleansRaft__Secret may hold the secret instead."),
        ("TlsCa", "The file with the root certificates to trust. It switches TLS on."),
        ("TlsCert", "The file with this client's certificate and its intermediates, in PEM or PFX."),
        ("TlsKey", "The PEM file with the private key, unless that is in --tls-cert."),
        ("TlsPasswordFile", "The file with the password of the PFX file or of the key."),
        ("TlsSiloNames", "The names in the silos' certificates, comma-separated. Needed with TLS and a token."),
    ];

    private readonly Dictionary<string, Option<string>> _options = Settings.ToDictionary(setting => setting.Key,
        setting => new Option<string>(SecuritySettingException.OptionOf(setting.Key))
        {
            Description = $"{setting.Description} Environment: OrleansRaft__{setting.Key}.",
        });

    public static IEnumerable<string> Names =>
        Settings.Select(setting => SecuritySettingException.OptionOf(setting.Key));

    public IEnumerable<Option> Options => _options.Values;

    /// <summary>
    /// Builds the configuration section <c>OrleansRaft</c> from environment variables and command-line options. Other
    /// sections are left out, because Orleans would apply any settings that it finds in its own section.
    /// </summary>
    public IEnumerable<KeyValuePair<string, string?>> Read(ParseResult parsed) => new ConfigurationBuilder()
        .AddEnvironmentVariables().AddInMemoryCollection(ReadOptions(parsed)).Build().AsEnumerable()
        .Where(setting => setting.Key.StartsWith("OrleansRaft", StringComparison.OrdinalIgnoreCase));

    private IEnumerable<KeyValuePair<string, string?>> ReadOptions(ParseResult parsed)
    {
        foreach ((string key, Option<string> option) in _options)
        {
            if (parsed.GetValue(option) is not { } value) continue;
            yield return new($"OrleansRaft:{key}", value);
            // An option such as --token-file also overrides a secret that is set directly in the environment.
            if (key.EndsWith("File", StringComparison.Ordinal)) yield return new($"OrleansRaft:{key[..^4]}", null);
            if (key != "SecretFile") continue;
            foreach (string other in (string[])["OrleansRaftSecret", "OrleansRaftSecretFile"])
                yield return new(other, null);
            // A token would take the place of the secret.
            if (parsed.GetValue(_options["TokenFile"]) is not null) continue;
            foreach (string other in (string[])["OrleansRaft:Token", "OrleansRaft:TokenFile"])
                yield return new(other, null);
        }
    }
}
