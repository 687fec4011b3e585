namespace Orleans.Raft.Extensions;

/// <summary>What a caller may do. Each level includes those before it. Stored tokens hold these numbers.</summary>
internal enum Access : byte
{
    None = 0,
    Read = 1,
    Data = 2,
    Administration = 3,
}

/// <param name="Id">The token's <see cref="SecretText.Id"/>.</param>
internal sealed record TokenInfo(string Id, string Name, Access Access, DateTimeOffset Made);

/// <summary>Whether a cluster is closed, and how far a change of its secret has come.</summary>
/// <param name="Secrets">The ids of the secrets that the answering silo accepts, the current one first.</param>
/// <param name="Obstacles">What keeps the cluster open, or keeps an old secret in use.</param>
internal sealed record SecretStatus(bool IsClosed, string[] Secrets, string[] Obstacles);

/// <summary>How <c>kv</c> manages a cluster's tokens and its closing. All calls need an administrator.</summary>
/// <remarks>A refusal is an <c>AdministrationRefusedException</c>.</remarks>
internal interface IAccessAdministration
{
    /// <summary>Adding a token again with the same access does nothing.</summary>
    Task AddTokenAsync(string token, string name, Access access);

    Task<TokenInfo[]> ListTokensAsync();

    /// <returns>The silos that have not confirmed the revocation. They learn of it from the store.</returns>
    Task<string[]> RevokeTokenAsync(string id);

    Task<SecretStatus> DescribeAsync();

    /// <summary>Closes the cluster although plain clients are connected, or a rollback is still possible.</summary>
    Task CloseAsync();
}
