using Medallion.Threading;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Creates locks and leader elections that all users of one store share.</summary>
public sealed class RaftLockProvider : IDistributedLockProvider
{
    private const string Locks = "locks";

    private readonly LockContext _context;
    private readonly string _instance;

    /// <summary>Creates a provider without dependency injection. Nothing is sent to the store yet.</summary>
    /// <param name="logger">Gets a warning when a lock is lost or cannot be released.</param>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem.</exception>
    public RaftLockProvider(IKeyValueStore store, OrleansRaftLockOptions? options = null, ILogger? logger = null)
    {
        ArgumentNullException.ThrowIfNull(store);
        options ??= new OrleansRaftLockOptions();
        if (options.Validate() is { Count: > 0 } problems)
            throw new ArgumentException(string.Join(' ', problems), nameof(options));
        _context = new LockContext(store.ForProviders(), options.LeaseTime, logger ?? NullLogger.Instance);
        _instance = options.InstanceName;
    }

    /// <inheritdoc cref="LockContext.WaitsAfterRestore"/>
    internal bool WaitsAfterRestore
    {
        init => _context = _context with { WaitsAfterRestore = value };
    }

    /// <summary>
    /// Returns the lock with the given name, without acquiring it. Any string is a valid name; names are
    /// case-sensitive.
    /// </summary>
    public RaftLock CreateLock(string name) => Create(Locks, name);

    /// <summary>
    /// Returns the election with the given name, without campaigning. It is independent of any lock with the same name.
    /// </summary>
    public LeaderElection CreateElection(string name) => new(Create("leaders", name));

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);

    /// <summary>The keys of an instance's locks.</summary>
    internal static KeyRange KeysOf(string instance) => KeyRange.Prefix(ProviderKeys.Encode(ProviderKeys.Prefix(Locks, instance)));

    private RaftLock Create(string kind, string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        byte[] key = ProviderKeys.Encode(ProviderKeys.Prefix(kind, _instance) + ProviderKeys.Part(name));
        return new RaftLock(_context, name, key);
    }
}
