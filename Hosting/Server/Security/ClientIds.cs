using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// Who uses which client id at this silo's gateway. A client chooses its id, others can find that id in the store, and
/// Orleans gives the replies for an id to its newest connection. So a caller must not use the id of one that has more
/// rights. Thread-safe.
/// </summary>
/// <remarks>
/// Callers with the same credentials never conflict, because silos give them different rights while the rules change.
/// </remarks>
/// <param name="dropTimeout">Orleans keeps the replies for a client that has left up to twice as long.</param>
internal sealed class ClientIds(TimeSpan dropTimeout, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<GrainId, List<User>> _users = [];
    private readonly Queue<(GrainId Client, User User, long LeftAt)> _left = new();

    /// <summary>Records a connection, unless a caller with more rights uses its id.</summary>
    /// <param name="end">Is called if such a caller comes later.</param>
    public bool TryAdd(GrainId client, GatewayCaller caller, Action end)
    {
        lock (_lock)
        {
            ForgetOld();
            if (!_users.TryGetValue(client, out List<User>? users)) _users[client] = users = [];
            users.Add(new User(caller) { End = end });
        }
        return TryClaim(client, caller.Identity, caller.Access);
    }

    /// <summary>Ends the connections that use this id with fewer rights.</summary>
    /// <returns>False if a caller with more rights uses the id.</returns>
    public bool TryClaim(GrainId client, string identity, Access access)
    {
        User[] others;
        lock (_lock)
        {
            ForgetOld();
            others = [.. _users.GetValueOrDefault(client, []).Where(user => user.Caller.Identity != identity)];
        }
        foreach (User weaker in others.Where(user => user.Caller.Access < access)) weaker.End?.Invoke();
        return others.All(user => user.Caller.Access <= access);
    }

    /// <summary>Call this when a connection has ended, whatever <see cref="TryAdd"/> has returned for it.</summary>
    public void Leave(GrainId client, GatewayCaller caller)
    {
        lock (_lock)
        {
            User user = _users[client].First(user => user.Caller == caller);
            user.End = null;
            // Nobody has fewer rights than a reader.
            if (caller.Access > Access.Read) _left.Enqueue((client, user, time.GetTimestamp()));
            else Remove(client, user);
        }
    }

    private void ForgetOld()
    {
        while (_left.TryPeek(out var oldest) && time.GetElapsedTime(oldest.LeftAt) > 2 * dropTimeout)
        {
            _left.Dequeue();
            Remove(oldest.Client, oldest.User);
        }
    }

    private void Remove(GrainId client, User user)
    {
        List<User> users = _users[client];
        users.Remove(user);
        if (users.Count == 0) _users.Remove(client);
    }

    private sealed class User(GatewayCaller caller)
    {
        /// <summary>Its rights end with its token, and the id is free then.</summary>
        public GatewayCaller Caller => caller;

        /// <summary>Null once the connection has ended.</summary>
        public Action? End { get; set; }
    }
}
