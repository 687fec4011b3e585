using System.Security.Cryptography;
using System.Xml.Linq;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>Reads and writes one key ring. Each key and revocation has a row without an expiry. Thread-safe.</summary>
/// <param name="store">Throws if the store cannot be used yet.</param>
/// <param name="cipher">Null on the embedded store, which has no secret.</param>
internal sealed class KeyRingRows(Func<IKeyValueStore> store, string name, IKeyRingCipher? cipher, Guid host)
{
    /// <summary>How long other hosts wait for the host that makes a key.</summary>
    public static readonly TimeSpan ClaimTime = TimeSpan.FromSeconds(10);

    private readonly string _host = host.ToString("N");

    public string Name => name;

    /// <summary>The start of all rows of this ring.</summary>
    public string Prefix { get; } = $"{KeyRingRow.Root}{ProviderKeys.Part(name)}/";

    public IKeyValueStore Store => store();

    public KeyRange Elements => KeyRange.Prefix($"{Prefix}{KeyRingRow.Elements}/");

    private string Claim => $"{Prefix}claim";

    /// <summary>A row is named by its content, so that no element can replace another.</summary>
    public static string HashOf(XElement element) =>
        Convert.ToHexStringLower(SHA256.HashData(KeyRingRow.Encode(element)));

    public string KeyOf(XElement element) => $"{Prefix}{KeyRingRow.Elements}/{HashOf(element)}";

    /// <param name="known">An earlier read, whose keys need not be decrypted again.</param>
    /// <exception cref="InvalidDataException">A row is damaged.</exception>
    public async Task<KeyRing> ReadAsync(KeyRing? known, CancellationToken token)
    {
        List<RingElement> elements = [];
        List<KeyValueEntry> rows = await Store.ScanAsync(Elements, default, token).ToListAsync(token);
        foreach (KeyValueEntry row in rows)
        {
            EncryptedKeyRow? head = EncryptedKeyRow.Of(row.Value.Span);
            XElement? element = head is null
                ? KeyRingRow.Decode(row.KeyText, row.Value)
                : known?.Elements.FirstOrDefault(other => other.RowKey == row.KeyText)?.Element
                    ?? await DecryptAsync(row, token);
            if (element is not null) elements.Add(new RingElement(row.KeyText, element, head is { IsInherited: true }));
        }
        return new KeyRing(elements, Unreadable: rows.Count - elements.Count);
    }

    /// <summary>Stores an element, and ends the claim that its maker may hold.</summary>
    public async Task AddAsync(XElement element, CancellationToken token) =>
        await (await PlanAddAsync(element, token)).Delete(Claim).CommitAsync(token);

    /// <summary>Begins a transaction that stores an element, unless the ring has it already.</summary>
    public async Task<StoreTransaction> PlanAddAsync(XElement element, CancellationToken token)
    {
        (string key, byte[] row) = (KeyOf(element), KeyRingRow.Encode(element));
        StoreTransaction transaction = Store.Transaction().RequireAbsent(key);
        if (cipher is not null && KeyRingRow.NeedsEncryption(element)) row = await cipher.EncryptAsync(key, row, token);
        return transaction.Put(ProviderKeys.Encode(key), row);
    }

    /// <summary>Whether this host is now the one that may make a key.</summary>
    public async Task<bool> TryClaimAsync(CancellationToken token) =>
        (await Store.Transaction().RequireAbsent(Claim).Put(Claim, _host, ClaimTime).CommitAsync(token)).Committed
        || await Store.GetTextAsync(Claim, cancellationToken: token) == _host;

    public Task ReleaseClaimAsync(CancellationToken token) =>
        Store.Transaction().RequireValue(Claim, _host).Delete(Claim).CommitAsync(token);

    private async Task<XElement?> DecryptAsync(KeyValueEntry row, CancellationToken token) =>
        cipher is not null && await cipher.DecryptAsync(row.KeyText, row.Value.ToArray(), token) is { } plain
            ? KeyRingRow.Decode(row.KeyText, plain)
            : null;
}
