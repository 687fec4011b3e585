using System.Xml.Linq;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests the two formats of a row with a key of Data Protection.</summary>
public sealed class KeyRowFormatTests
{
    private const string Key = "~orleans/data-protection/default/elements/7";

    /// <summary>In the format of 0.8.0. Never change it.</summary>
    private const string Frozen = "AgHRt7cJ58a0cAABAgMEBQYHCAkKC8mDJqhCoaghMbDfauqWMrZoPlF18LPO1GCBDka4gi8p";

    private static readonly SecretText Secret = new("a made-up secret for a frozen row");
    private static readonly XElement Element = XElement.Parse(
        """<key id="7" xmlns:p="urn:p"><!-- a --><p:value p:secret="true">x &amp; y</p:value></key>""");

    [Fact]
    public void A_row_in_the_encrypted_format_of_0_8_0_is_read()
    {
        byte[] row = Convert.FromBase64String(Frozen);

        Assert.Equal(new EncryptedKeyRow(Secret.Id, IsInherited: true), EncryptedKeyRow.Of(row));
        Assert.Equal("""<key id="7" />""", $"{KeyRingRow.Decode(Key, EncryptedKeyRow.Decrypt([Secret], Key, row))}");
    }

    [Fact]
    public void An_encrypted_row_is_refused_under_another_key() => Assert.Throws<InvalidDataException>(
        () => EncryptedKeyRow.Decrypt([Secret], Key.Replace("default", "other"), Convert.FromBase64String(Frozen)));

    [Fact]
    public void A_plain_row_with_random_damage_is_read_or_refused()
    {
        byte[] valid = KeyRingRow.Encode(Element);
        Assert.True(XNode.DeepEquals(Element, KeyRingRow.Decode(Key, valid)));
        for (int seed = 0; seed < 2000; seed++)
        {
            Exception? failure = Record.Exception(() => KeyRingRow.Decode(Key, Damage(valid, seed)));
            Assert.True(failure is null or InvalidDataException, $"seed {seed}: {failure}");
        }
    }

    [Fact]
    public void An_encrypted_row_with_random_damage_is_never_read()
    {
        byte[] plain = KeyRingRow.Encode(Element);
        byte[] valid = EncryptedKeyRow.Encrypt(Secret, Key, plain, isInherited: false);
        Assert.Equal(plain, EncryptedKeyRow.Decrypt([Secret], Key, valid));
        for (int seed = 0; seed < 2000; seed++)
        {
            byte[]? row = Damage(valid, seed), read = null;
            if (row.SequenceEqual(valid)) continue;
            Exception? failure = Record.Exception(() => read = EncryptedKeyRow.Decrypt([Secret], Key, row));
            Assert.True(read is null && failure is null or InvalidDataException, $"seed {seed}: {failure}");
        }
    }

    private static byte[] Damage(byte[] valid, int seed)
    {
        (Random random, byte[] row) = (new Random(seed), [.. valid]);
        for (int i = random.Next(3); i >= 0; i--)
            row[random.Next(row.Length)] = (byte)random.Next(seed % 2 == 0 ? 128 : 256);
        return seed % 5 == 0 ? row[..random.Next(row.Length)] : row;
    }
}
