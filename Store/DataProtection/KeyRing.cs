using System.Globalization;
using System.Xml.Linq;

namespace Orleans.Raft.DataProtection;

/// <summary>A key or a revocation, decrypted.</summary>
/// <param name="RowKey">Contains a hash of the element, so a row's element never changes.</param>
/// <param name="Element">Shared between threads, so nobody may change it.</param>
/// <param name="IsInherited">Whether older backups have the element in plain text, or under another secret.</param>
internal sealed record RingElement(string RowKey, XElement Element, bool IsInherited)
{
    /// <summary>Null unless the element is a key.</summary>
    public Guid? KeyId => IdOf(Element);

    public static Guid? IdOf(XElement? element) =>
        element?.Name == "key" && Guid.TryParse(element.Attribute("id")?.Value, out Guid id) ? id : null;

    /// <summary>Null if the date is missing or malformed. Data Protection ignores a key with such a date.</summary>
    public DateTimeOffset? DateOf(string name) =>
        DateTimeOffset.TryParse(Element.Element(name)?.Value, CultureInfo.InvariantCulture, out var date) ? date : null;
}

/// <summary>The elements of a key ring at one moment, and what Data Protection will make of them.</summary>
/// <param name="Unreadable">How many keys are left out, because the cluster lacks their secret.</param>
internal sealed record KeyRing(IReadOnlyList<RingElement> Elements, int Unreadable = 0)
{
    /// <summary>Data Protection already uses a key that becomes active within this time.</summary>
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(5);

    /// <summary>Data Protection reads the keys once a day, and gives all hosts this long to learn of a key.</summary>
    private static readonly TimeSpan PropagationTime = TimeSpan.FromDays(2);

    /// <summary>Data Protection makes the next key at most this long before that key becomes active.</summary>
    private static readonly TimeSpan RolloverTime = TimeSpan.FromDays(3);

    private readonly Key[] _keys = KeysOf(Elements);

    /// <summary>
    /// Whether Data Protection finds a key to protect with. It tries only the key that was activated last, and makes a
    /// new one if that key has expired or is revoked.
    /// </summary>
    public bool HasDefaultKey(DateTimeOffset now) =>
        _keys.LastOrDefault(key => key.Activation <= now + ClockSkew) is { IsRevoked: false } key
        && key.Expiration > now;

    /// <summary>
    /// When a new key should take over from an inherited one; null if none is needed. An earlier time would end logins
    /// on the hosts that have not read the new key yet.
    /// </summary>
    public DateTimeOffset? FindSuccessorActivation(DateTimeOffset now)
    {
        Key? last = _keys.LastOrDefault(key => key.IsInherited && key.Activation <= now + RolloverTime);
        if (last is null || last.IsRevoked || _keys.Any(key => !key.IsInherited && key.Activation > last.Activation))
            return null;
        DateTimeOffset activation = new[] { now + PropagationTime, last.Activation + ClockSkew }.Max();
        return activation < last.Expiration ? activation : null;
    }

    /// <summary>Lists the keys in the order of their activation.</summary>
    private static Key[] KeysOf(IReadOnlyList<RingElement> elements)
    {
        RingElement[] revocations = [.. elements.Where(row => row.Element.Name == "revocation")];
        List<Key> keys = [];
        foreach (RingElement row in elements)
        {
            if (row.KeyId is not { } id || row.DateOf("creationDate") is not { } creation
                || row.DateOf("activationDate") is not { } activation
                || row.DateOf("expirationDate") is not { } expiration) continue;
            bool isRevoked = revocations.Any(revocation => Revokes(revocation, id, creation));
            keys.Add(new Key(id, activation, expiration, isRevoked, row.IsInherited));
        }
        return [.. keys.OrderBy(key => key.Activation).ThenByDescending(key => key.Id)];
    }

    private static bool Revokes(RingElement revocation, Guid id, DateTimeOffset creation)
    {
        XElement? target = revocation.Element.Element("key");
        return target?.Attribute("id")?.Value == "*"
            ? creation < revocation.DateOf("revocationDate")
            : RingElement.IdOf(target) == id;
    }

    private sealed record Key(
        Guid Id, DateTimeOffset Activation, DateTimeOffset Expiration, bool IsRevoked, bool IsInherited);
}
