using System.Globalization;
using System.Security.Cryptography;
using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>
/// Keeps the keys and revocations of ASP.NET Core's Data Protection, each in a row without an expiry. A read that
/// fails throws, because Data Protection answers an empty list by making a new key. Thread-safe.
/// </summary>
/// <param name="store">Throws if the store cannot be used yet.</param>
internal sealed class KeyRingRepository(Func<IKeyValueStore> store, string name, ProviderRuntime runtime)
    : IDeletableXmlRepository
{
    /// <summary>How long other hosts wait for the host that makes the first key.</summary>
    private static readonly TimeSpan ClaimTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly string _elements = ProviderKeys.Prefix("data-protection", name, "elements");
    private readonly string _claim = ProviderKeys.Prefix("data-protection", name) + "claim";
    private readonly string _host = runtime.NewId().ToString("N");

    public IReadOnlyCollection<XElement> GetAllElements() => Blocking.Run(ReadOrClaimAsync);

    /// <summary>The row is named by its content, so that no element can replace another.</summary>
    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        byte[] row = Encode(element);
        string key = _elements + Convert.ToHexStringLower(SHA256.HashData(row));
        Blocking.Run(() => store().Transaction().Put(key, row).Delete(_claim).CommitAsync());
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        List<Row> rows = Blocking.Run(ReadAsync);
        chooseElements(rows);
        foreach (Row row in rows.Where(row => row.DeletionOrder is not null).OrderBy(row => row.DeletionOrder))
            Blocking.Run(() => store().DeleteAsync(row.Key));
        return true;
    }

    public static byte[] Encode(XElement element) =>
        RowFormat.Write(writer => writer.Write(element.ToString(SaveOptions.DisableFormatting)));

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static XElement Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        try
        {
            // Unlike XElement.Parse, this reader refuses a DTD.
            using var xml = XmlReader.Create(new StringReader(RowFormat.Read(key, row, reader => reader.ReadString())));
            return XElement.Load(xml);
        }
        catch (XmlException failure)
        {
            throw RowFormat.Unreadable(key, failure);
        }
    }

    /// <summary>
    /// Silos begin to serve at the same moment. If each found no key and made its own, it could cache a list without
    /// the others' keys for a day. So only the host that holds the claim is told that there is no valid key.
    /// </summary>
    private async Task<XElement[]> ReadOrClaimAsync()
    {
        long began = runtime.Time.GetTimestamp();
        for (bool hasClaim = false; ;)
        {
            XElement[] elements = [.. (await ReadAsync()).Select(row => row.Element)];
            bool hasKey = elements.Any(IsUnexpiredKey);
            // This host will store no key, so nothing else would release its claim.
            if (hasClaim && hasKey)
                await store().Transaction().RequireValue(_claim, _host).Delete(_claim).CommitAsync();
            // Hosts that may not make keys can pass the claim around, so the wait has a limit.
            if (hasClaim || hasKey || runtime.Time.GetElapsedTime(began) > 2 * ClaimTime)
                return elements;
            // The next round reads again, because another host may have stored a key just before the claim.
            hasClaim = (await store().Transaction().RequireAbsent(_claim).Put(_claim, _host,
                ClaimTime).CommitAsync()).Committed
                || await store().GetTextAsync(_claim) == _host;
            if (!hasClaim) await runtime.DelayAsync(PollPeriod, CancellationToken.None);
        }
    }

    private bool IsUnexpiredKey(XElement element) => element.Name == "key"
        && DateTimeOffset.TryParse(element.Element("expirationDate")?.Value, CultureInfo.InvariantCulture, out var end)
        && end > runtime.Now;

    private async Task<List<Row>> ReadAsync() => await store().ScanAsync(KeyRange.Prefix(_elements))
        .Select(row => new Row(row.Key, Decode(row.Key, row.Value))).ToListAsync();

    private sealed record Row(ReadOnlyMemory<byte> Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }
}
