using System.Xml;
using System.Xml.Linq;

namespace Orleans.Raft.Extensions;

/// <summary>The row of one key or revocation of ASP.NET Core's Data Protection, before any encryption.</summary>
internal static class KeyRingRow
{
    /// <summary>The start of the rows of all key rings. Each ring has a folder below it.</summary>
    public const string Root = ProviderKeys.Root + "data-protection/";

    /// <summary>The folder of a ring that has its keys and revocations.</summary>
    public const string Elements = "elements";

    private static readonly XNamespace s_marks = "http://schemas.asp.net/2015/03/dataProtection";
    private static readonly byte[] s_root = ProviderKeys.Encode(Root);

    /// <summary>Whether a row belongs to a key ring. Exports and the HTTP API never show such a row's value.</summary>
    public static bool IsSecret(ReadOnlySpan<byte> key) => key.StartsWith(s_root);

    /// <summary>Whether an element has key material that the application has not encrypted in its own way.</summary>
    public static bool NeedsEncryption(XElement element) => element.DescendantsAndSelf().Any(part =>
        part.Attribute(s_marks + "requiresEncryption")?.Value is "true" or "1"
        && !part.Ancestors(s_marks + "encryptedSecret").Any());

    public static byte[] Encode(XElement element) =>
        RowFormat.Write(writer => writer.Write(element.ToString(SaveOptions.DisableFormatting)));

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static XElement Decode(string key, ReadOnlyMemory<byte> row)
    {
        byte[] name = ProviderKeys.Encode(key);
        try
        {
            string text = RowFormat.Read(name, row, reader => reader.ReadString());
            // Unlike XElement.Parse, this reader refuses a DTD.
            using var xml = XmlReader.Create(new StringReader(text));
            return XElement.Load(xml);
        }
        catch (XmlException)
        {
            // The parser's message can quote key material.
            throw RowFormat.Unreadable(name);
        }
    }
}
