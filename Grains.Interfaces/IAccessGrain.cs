namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The calls of <c>kv token</c> and <c>kv secret</c>. A refusal is a <see cref="KvGrainException"/>.</summary>
[Alias("Orleans.Raft.IAccessGrain")]
internal interface IAccessGrain : IGrainWithIntegerKey
{
    /// <param name="token">In ASCII. A text could appear where Orleans or a filter logs a call's arguments.</param>
    [Alias("AddToken"), StoreCall(CallKind.Administration)]
    Task AddToken(byte[] token, string name, byte role);

    [Alias("ListTokens"), StoreCall(CallKind.Administration)]
    Task<(string Id, string Name, byte Access, DateTimeOffset Made)[]> ListTokens();

    [Alias("RevokeToken"), StoreCall(CallKind.Administration)]
    Task<string[]> RevokeToken(string id);

    [Alias("Describe"), StoreCall(CallKind.Administration)]
    Task<(bool IsClosed, string[] Secrets, string[] Obstacles)> Describe();

    [Alias("Close"), StoreCall(CallKind.Administration)]
    Task Close();
}
