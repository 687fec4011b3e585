using System.Collections.Concurrent;

namespace Orleans.Raft.Grains;

/// <summary>
/// Who is connected to this silo's gateway. A grain learns only the id of its caller, and the gateway knows the address
/// and the credentials behind that id. Thread-safe.
/// </summary>
internal sealed class GatewayClients
{
    private readonly ConcurrentDictionary<GrainId, Func<string>> _clients = new();

    /// <param name="describe">Is called for each line, because a token's rights can change.</param>
    public void Add(GrainId client, Func<string> describe) => _clients[client] = describe;

    /// <summary>Keeps the entry if the client has connected again meanwhile.</summary>
    public void Remove(GrainId client, Func<string> describe) =>
        _clients.TryRemove(KeyValuePair.Create(client, describe));

    /// <summary>Only the id is known if the silo does not use <c>Orleans.Raft.Server</c>.</summary>
    public string Describe(GrainId? caller) =>
        caller is { } id && _clients.TryGetValue(id, out Func<string>? describe) ? describe() : $"{caller}";
}
