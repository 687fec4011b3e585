namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The calls of <c>kv token</c> and <c>kv secret</c>. A refusal is a <see cref="KvGrainException"/>.</summary>
[Alias("Orleans.Raft.IAccessGrain")]
internal interface IAccessGrain : IGrainWithIntegerKey
{
    /// <param name="token">In ASCII. A text could appear where Orleans or a filter logs a call's arguments.</param>
    [Alias("AddToken")]
    Task AddToken(byte[] token, string name, byte role);

    [Alias("ListTokens")]
    Task<(string Id, string Name, byte Access, DateTimeOffset Made)[]> ListTokens();

    [Alias("RevokeToken")]
    Task<string[]> RevokeToken(string id);

    [Alias("Describe")]
    Task<(bool IsClosed, string[] Secrets, string[] Obstacles)> Describe();

    [Alias("Close")]
    Task Close();
}
