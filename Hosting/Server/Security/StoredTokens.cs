using System.Collections.Immutable;
using System.Security.Cryptography;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

internal sealed record StoredToken(TokenInfo Info, SharedKey Key);

/// <summary>
/// The tokens that <c>kv token</c> has made, and the ids of those that are revoked. Tables only grow, and are merged.
/// So an older copy of the row, or a deleted row, revives no token.
/// </summary>
/// <remarks>
/// Every application can read the row, and anybody can write it while the cluster is open. So it is encrypted and
/// authenticated with the secret. It holds one copy of the table for each secret of the silo that wrote it.
/// </remarks>
internal sealed record StoredTokens(
    ImmutableSortedDictionary<string, StoredToken> Valid, ImmutableSortedSet<string> Revoked)
{
    private const int NonceBytes = 12, TagBytes = 16;

    public static StoredTokens Empty { get; } = new(
        ImmutableSortedDictionary.Create<string, StoredToken>(StringComparer.Ordinal),
        ImmutableSortedSet.Create<string>(StringComparer.Ordinal));

    /// <summary>Rows below this prefix describe one store. No backup has them, and a standby has its own.</summary>
    public static byte[] RowKey { get; } = [.. KeyValue.StoreRecords.Prefix, .. "tokens"u8];

    public StoredTokens With(StoredToken token) => Merge(Empty with { Valid = Empty.Valid.Add(token.Info.Id, token) });

    public StoredTokens Without(string id) => Merge(Empty with { Revoked = Empty.Revoked.Add(id) });

    public StoredTokens Merge(StoredTokens other)
    {
        ImmutableSortedSet<string> revoked = Revoked.Union(other.Revoked);
        return new(Valid.SetItems(other.Valid).RemoveRange(revoked), revoked);
    }

    /// <summary>Whether merging the other table would add or revoke no token.</summary>
    public bool Covers(StoredTokens other) =>
        Revoked.IsSupersetOf(other.Revoked)
            && other.Valid.Keys.All(id => Valid.ContainsKey(id) || Revoked.Contains(id));

    public byte[] Seal(IReadOnlyList<SecretText> secrets)
    {
        byte[] table = Encode();
        return RowFormat.Write(writer => writer.WriteList(secrets, secret =>
        {
            byte[] nonce = RandomNumberGenerator.GetBytes(NonceBytes), tag = new byte[TagBytes];
            byte[] text = new byte[table.Length];
            using AesGcm cipher = CipherOf(secret);
            cipher.Encrypt(nonce, table, text, tag);
            writer.Write(secret.Id);
            writer.WriteRun([.. nonce, .. tag, .. text]);
        }));
    }

    /// <returns>The table, which is empty if no copy is for one of these secrets; and the ids of all copies.</returns>
    /// <exception cref="InvalidDataException">No silo has written this row.</exception>
    public static (StoredTokens Table, string[] Secrets) Open(ReadOnlyMemory<byte> row,
        IReadOnlyList<SecretText> secrets)
    {
        (string Id, byte[] Bytes)[] copies =
            RowFormat.Read(RowKey, row, reader => reader.ReadList(copy => (copy.ReadString(), copy.ReadRun())));
        StoredTokens table = Empty;
        foreach ((string id, byte[] bytes) in copies)
            if (secrets.FirstOrDefault(secret => secret.Id == id) is { } secret)
                table = table.Merge(Decode(Decrypt(bytes, secret)));
        return (table, [.. copies.Select(copy => copy.Id)]);
    }

    private static byte[] Decrypt(ReadOnlySpan<byte> copy, SecretText secret)
    {
        if (copy.Length < NonceBytes + TagBytes) throw RowFormat.Unreadable(RowKey);
        byte[] table = new byte[copy.Length - NonceBytes - TagBytes];
        using AesGcm cipher = CipherOf(secret);
        try
        {
            cipher.Decrypt(copy[..NonceBytes], copy[(NonceBytes + TagBytes)..], copy.Slice(NonceBytes, TagBytes),
                table);
            return table;
        }
        catch (AuthenticationTagMismatchException failure)
        {
            throw RowFormat.Unreadable(RowKey, failure);
        }
    }

    private static AesGcm CipherOf(SecretText secret) => new(secret.DeriveKey("tokens", 32), TagBytes);

    private byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteList([.. Valid.Values], token =>
        {
            writer.Write(token.Info.Id);
            writer.Write(token.Info.Name);
            writer.Write((byte)token.Info.Access);
            writer.WriteTime(token.Info.Made);
            writer.WriteRun(token.Key.ServerKey);
            writer.WriteRun(token.Key.ProofHash);
        });
        writer.WriteList(Revoked, writer.Write);
    });

    private static StoredTokens Decode(byte[] table) => RowFormat.Read(RowKey, table, reader => new StoredTokens(
        Empty.Valid.AddRange(reader.ReadList(ReadToken).Select(token => KeyValuePair.Create(token.Info.Id, token))),
        Empty.Revoked.Union(reader.ReadList(id => id.ReadString()))));

    private static StoredToken ReadToken(BinaryReader reader)
    {
        var info =
            new TokenInfo(reader.ReadString(), reader.ReadString(), (Access)reader.ReadByte(), reader.ReadTime());
        return new StoredToken(info, new SharedKey(info.Id, reader.ReadRun(), reader.ReadRun()));
    }
}
