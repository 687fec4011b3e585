using System.IO.Enumeration;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Common;

/// <summary>A setting that picks certificates by their common name or one of their DNS names.</summary>
internal sealed class CertificateNames
{
    private const string CommonName = "2.5.4.3";
    private const int MaxShownLength = 200;

    private readonly string[] _patterns;

    public CertificateNames(string key, string? list)
    {
        _patterns = list?.Split(',', StringSplitOptions.TrimEntries) ?? [];
        if (_patterns.Any(pattern => pattern.Length == 0 || pattern.Contains('=', StringComparison.Ordinal)))
            throw new SecuritySettingException(key, "must be names without 'CN=', separated by commas");
    }

    public bool IsSet => _patterns.Length > 0;

    /// <summary>The names in a possibly untrusted certificate, made safe for a log.</summary>
    public static string Describe(X509Certificate2 certificate)
    {
        IEnumerable<char> names = string.Join(", ", Of(certificate).Distinct()).Take(MaxShownLength);
        return $"certificate '{string.Concat(names.Select(letter => char.IsControl(letter) ? '?' : letter))}'";
    }

    public bool Match(X509Certificate2? certificate) => certificate is not null
        && Of(certificate).Any(name => _patterns.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, name)));

    private static IEnumerable<string> Of(X509Certificate2 certificate) =>
        certificate.SubjectName.EnumerateRelativeDistinguishedNames()
            .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
            .Select(part => part.GetSingleElementValue()).OfType<string>()
            .Concat(certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(names => names.EnumerateDnsNames()));
}
