using Microsoft.Extensions.Configuration;

namespace Orleans.Hosting;

/// <summary>A client's token or secret, and its TLS.</summary>
public sealed class OrleansRaftClientSecurityOptions : OrleansRaftTlsOptions
{
    /// <summary>The token from <c>kv token</c>, which is all that a client of a closed cluster needs. It takes the
    /// place of the secret if both are set. Default: none.</summary>
    public string? Token { get; set; }

    /// <summary>A file whose first line is <see cref="Token"/>.</summary>
    public string? TokenFile { get; set; }

    private protected override void ReadSection(IConfigurationSection section)
    {
        base.ReadSection(section);
        Token = ReadText(section, nameof(Token));
        TokenFile = ReadText(section, nameof(TokenFile));
    }
}
