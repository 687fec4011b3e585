using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which way three silos take to each other.</summary>
public sealed class DirectLinkTests : IAsyncLifetime
{
    private const string AllLinked = "a:b,c b:a,c c:a,b";

    private readonly ApplicationSilos _silos = new();
    private readonly int[] _seeds = ReservedPorts.Next(3);
    private readonly Firewall _firewall = new();
    private IHost[] _hosts = [];

    public async Task InitializeAsync() => _hosts = await Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task Silos_link_fall_back_to_Orleans_while_a_link_drops_everything_and_link_again_after_a_restart()
    {
        await RequireLinksAsync(AllLinked);
        await WriteOnEverySiloAsync("linked");

        _firewall.IsClosed = true;
        await RequireLinksAsync("a:b b:a c:");
        await WriteOnEverySiloAsync("blocked");

        _firewall.IsClosed = false;
        await RequireLinksAsync(AllLinked);
        await _silos.StopAsync(_hosts[1]);
        _hosts[1] = await StartAsync(1);
        await RequireLinksAsync(AllLinked);
        await WriteOnEverySiloAsync("restarted");
    }

    [Fact]
    public async Task A_caller_without_a_ticket_gets_nothing_and_a_ticket_opens_one_connection()
    {
        await RequireLinksAsync(AllLinked);
        HostAddress port = _hosts[0].Get<SeedGroup>().Address!;
        Assert.Null(_hosts[0].Get<DirectLinks>().Invite(SiloAddress.New(IPAddress.Loopback, 1, 1)));
        foreach (Guid ticket in _firewall.Tickets.Append(Guid.Empty))
        {
            using Stream stranger = await Task.Run(() => LinkDialer.Connect(port, tls: null, ticket, default));
            Assert.Equal(0, await stranger.ReadAsync(new byte[1]).AsTask().WaitAsync(RaftTestCluster.Deadline));
        }
    }

    private Task<IHost> StartAsync(int number)
    {
        string name = $"{(char)('a' + number)}";
        return _silos.StartAsync(name,
            options => (options.Name, options.SeedPort, options.Seeds) = (name, _seeds[number], ReservedPorts.AsSeeds(_seeds)),
            silo =>
            {
                silo.UseOrleansRaft();
                if (name == "c")
                    silo.Services.AddSingleton<ILinkPort>(services =>
                        new GuardedPort(new SeedLinkPort(services.GetRequiredService<SeedGroup>()), _firewall));
            });
    }

    /// <summary>On a busy machine a link is out of use now and then, so each node need show its links only once.</summary>
    private async Task RequireLinksAsync(string expected)
    {
        HashSet<string> missing = [.. expected.Split(' ')];
        await RaftTestCluster.WaitAsync($"the links are {expected}", async () =>
        {
            foreach (NodeStatus node in (await _hosts[0].Get<IClusterAdministration>().GetStatusAsync()).Nodes)
                if (node.Health?.DirectLinks is { } links) missing.Remove($"{node.Node}:{string.Join(',', links)}");
            return missing.Count == 0;
        });
    }

    private async Task WriteOnEverySiloAsync(string value)
    {
        string large = value.PadRight(900_000);
        foreach ((int number, IHost silo) in _hosts.Index())
        {
            await silo.Get<IKeyValueStore>().PutAsync($"{number}", large);
            // Together these replies are several times what a link usually holds.
            VersionedValue?[] rows = await Task.WhenAll(_hosts.SelectMany(reader =>
                Enumerable.Range(0, 6).Select(_ => reader.Get<IKeyValueStore>().ReadAsync($"{number}"))));
            Assert.All(rows, row => Assert.Equal(large, Encoding.UTF8.GetString(row!.Value.Span)));
        }
    }

    private sealed class Firewall
    {
        public volatile bool IsClosed;

        /// <summary>The tickets that have opened a connection.</summary>
        public ConcurrentQueue<Guid> Tickets { get; } = new();
    }

    /// <summary>While the firewall is closed, this silo's incoming connections stay open and deliver nothing.</summary>
    private sealed class GuardedPort(ILinkPort port, Firewall firewall) : ILinkPort
    {
        public string? Address => port.Address;

        public void Listen(Func<Guid, Stream, Task> serve) => port.Listen(serve);

        public Stream Connect(string address, Guid ticket, CancellationToken closing) =>
            new GuardedStream(port.Connect(address, ticket, closing), ticket, firewall);
    }

    private sealed class GuardedStream(Stream connection, Guid ticket, Firewall firewall) : MemoryStream
    {
        private bool _hasRead;
        private bool _hasDropped;

        public override int Read(Span<byte> buffer)
        {
            int read = connection.Read(buffer);
            if (read > 0 && !_hasRead) firewall.Tickets.Enqueue(ticket);
            _hasRead = true;
            for (; read > 0 && firewall.IsClosed; read = connection.Read(buffer)) _hasDropped = true;
            return _hasDropped ? throw new IOException("The firewall has reset the connection.") : read;
        }

        protected override void Dispose(bool disposing)
        {
            connection.Dispose();
            base.Dispose(disposing);
        }
    }
}
