using Orleans.Raft.Common;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Lets the store's direct links use the seeds' port, with its TLS.</summary>
internal sealed class SeedLinkPort(SeedGroup seeds) : ILinkPort
{
    public string? Address => seeds.Address?.ToString();

    public void Listen(Func<Guid, Stream, Task> serve) => seeds.ServeLinks(serve);

    public Stream Connect(string address, Guid ticket, CancellationToken closing) => LinkDialer.Connect(
        HostAddress.Parse(address) ?? throw new IOException($"'{address}' is no address."), seeds.Links.Tls, ticket, closing);
}
