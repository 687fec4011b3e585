using System.Collections.Concurrent;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Grains;

/// <summary>
/// This silo's direct links to other silos. Clients reach the port too, so it serves only a caller that shows a ticket,
/// which a silo gets in an Orleans message. Thread-safe.
/// </summary>
/// <param name="port">Null if the silos do not find each other through seeds.</param>
internal sealed class DirectLinks(ILogger<DirectLinks> logger, ILinkPort? port = null) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<SiloAddress, DirectLink> _links = new();
    private readonly Dictionary<SiloAddress, Guid> _tickets = [];

    // Null before the start, after the end, and without a port.
    private volatile ILinkHost? _host;

    public void Start(ILinkHost host)
    {
        if (port?.Address is null) return;
        _host = host;
        port.Listen(ServeAsync);
    }

    /// <returns>Null if this silo has no links.</returns>
    public DirectLink? Find(SiloAddress silo)
    {
        if (_links.TryGetValue(silo, out DirectLink? known)) return known;
        if (_host is null) return null;
        lock (_lock)
        {
            if (_host is not { } host) return null;
            foreach (SiloAddress gone in _links.Keys.Concat(_tickets.Keys).Where(other => !host.IsMember(other)).ToArray())
            {
                _tickets.Remove(gone);
                if (_links.TryRemove(gone, out DirectLink? link)) link.Dispose();
            }
            return _links.GetOrAdd(silo, _ => new DirectLink(silo, port!, host, TimeProvider.System, logger));
        }
    }

    public bool IsInUse(SiloAddress silo) => _links.GetValueOrDefault(silo)?.IsInUse == true;

    /// <returns>Null if this silo has no links, or does not know the caller as a member yet.</returns>
    public LinkInvitation? Invite(SiloAddress caller)
    {
        if (_host?.IsMember(caller) != true) return null;
        lock (_lock) return new LinkInvitation(port!.Address!, _tickets[caller] = new Guid(RandomNumberGenerator.GetBytes(16)));
    }

    public void Dispose()
    {
        lock (_lock) _host = null;
        foreach (DirectLink link in _links.Values) link.Dispose();
    }

    private Task ServeAsync(Guid ticket, Stream connection)
    {
        SiloAddress? caller;
        lock (_lock)
        {
            caller = _tickets.FirstOrDefault(given => given.Value == ticket).Key;
            if (caller is null) throw new InvalidDataException("it has no valid ticket for a direct link");
            _tickets.Remove(caller);
        }
        return Find(caller)?.ServeAsync(connection) ?? Task.CompletedTask;
    }
}
