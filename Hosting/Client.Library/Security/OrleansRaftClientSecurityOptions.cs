using Microsoft.Extensions.Configuration;

namespace Orleans.Hosting;

/// <summary>A client's TLS and its token.</summary>
public sealed class OrleansRaftClientSecurityOptions : OrleansRaftTlsOptions
{
    /// <summary>The token that the client shows when it connects. Default: none.</summary>
    public string? Token { get; set; }

    /// <summary>A file whose first line is <see cref="Token"/>.</summary>
    public string? TokenFile { get; set; }

    internal override void Read(IConfigurationSection section)
    {
        base.Read(section);
        Token = ReadText(section, nameof(Token));
        TokenFile = ReadText(section, nameof(TokenFile));
    }
}
