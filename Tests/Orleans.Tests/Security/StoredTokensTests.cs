using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class StoredTokensTests
{
    /// <summary>Version 1 of the row, with one token for reading and one revoked id.</summary>
    internal const string Sample =
        "010110666363393639626138303936376561348F0118D0DC5467FD5AFE89D4905E71A25A9090854DAFBBCFA71865CF146B5B"
        + "52E3D4CEC51AD21339568C8F27585C4077002ECB78259C2EACC49E91A5094CB442564BCE6C1445CF3471FD5790F99631A66B"
        + "1A0971FE082ECF1B84428223F8303D331EB7B23A46B49F99C7D3A2FF4A4F6EF15FBE3FE3C528325FE5381A6F9FC48148BC36"
        + "4D90B07A009029777121E54CFCF5";

    private static readonly string s_token = SecretText.TokenPrefix + new string('1', 48);

    /// <summary>This also fixes what is derived from a secret and a token, on which all releases must agree.</summary>
    [Fact]
    public void A_row_of_version_1_opens()
    {
        StoredTokens table = StoredTokens.Open(Convert.FromHexString(Sample), [new(ClosedCluster.Secret)]).Table;
        StoredToken stored = Assert.Single(table.Valid.Values), expected = Of(s_token, Access.Read);
        Assert.Equal(expected.Info, stored.Info);
        Assert.Equal(expected.Key.ServerKey, stored.Key.ServerKey);
        Assert.True(stored.Key.IsProvenBy(expected.Key.Proof.Span));
        Assert.Equal(["0123456789abcdef"], table.Revoked);
    }

    [Fact]
    public void Each_listed_secret_opens_the_row_and_no_other_does()
    {
        SecretText[] secrets = [.. "abc".Select(letter => new SecretText(new string(letter, 32)))];
        byte[] row = StoredTokens.Empty.With(Of(s_token, Access.Data)).Seal(secrets[..2]);
        Assert.Equal([1, 1, 0], secrets.Select(secret => StoredTokens.Open(row, [secret]).Table.Valid.Count));
    }

    internal static StoredToken Of(string token, Access access)
    {
        var key = SharedKey.Of(new SecretText(token), isSecret: false);
        return new StoredToken(new TokenInfo(key.Id, "shop", access, DateTimeOffset.UnixEpoch.AddYears(57)), key);
    }
}
