using System.Net;

namespace Orleans.Raft.Common;

/// <summary>Who has connected to one of a silo's ports.</summary>
/// <param name="Key">Null unless the caller has proven a secret or a token.</param>
internal sealed record Caller(string Port, IPAddress? Address, bool IsPlain, SharedKey? Key)
{
    public override string ToString() => $"{Address} on the {Port} port";
}

/// <summary>
/// The callers of a silo, so that it can name those who hold a change of the secret back, and end the connections of
/// those who have lost their access. Thread-safe.
/// </summary>
internal sealed class Callers(TimeProvider time)
{
    /// <summary>A caller that has left counts for this long, because it may only be restarting.</summary>
    public static readonly TimeSpan Remembered = TimeSpan.FromMinutes(1);

    private const int MaxRemembered = 1000;

    private readonly Lock _lock = new();
    private readonly HashSet<Connection> _open = [];
    private readonly Dictionary<Caller, long> _left = [];

    /// <summary>Whether a caller that was admitted may stay.</summary>
    public Func<Caller, bool> MayStay { private get; set; } = _ => true;

    /// <param name="tls">Null for a plain connection.</param>
    /// <returns>Must be disposed of when the connection has ended.</returns>
    public IDisposable Add(string port, EndPoint? from, TlsHandshake? tls, Action end)
    {
        var connection = new Connection(this, new(port, (from as IPEndPoint)?.Address, tls is null, tls?.Key), end);
        lock (_lock) _open.Add(connection);
        // The access may have ended since the caller was admitted.
        if (!MayStay(connection.Caller)) end();
        return connection;
    }

    /// <summary>Remembers a caller whose connection has ended, or is not tracked.</summary>
    public void Note(Caller caller)
    {
        lock (_lock)
        {
            if (_left.Count >= MaxRemembered) ForgetOld();
            if (_left.Count < MaxRemembered) _left[caller] = time.GetTimestamp();
        }
    }

    /// <summary>The callers that are connected, or have just left.</summary>
    public Caller[] List()
    {
        lock (_lock)
        {
            ForgetOld();
            return [.. _open.Select(connection => connection.Caller).Union(_left.Keys)];
        }
    }

    /// <summary>Ends the connections of the callers that may not stay.</summary>
    public void Review()
    {
        Connection[] open;
        lock (_lock) open = [.. _open];
        foreach (Connection connection in open.Where(connection => !MayStay(connection.Caller))) connection.End();
    }

    private void ForgetOld()
    {
        foreach ((Caller caller, long leftAt) in _left)
            if (time.GetElapsedTime(leftAt) > Remembered) _left.Remove(caller);
    }

    private sealed class Connection(Callers callers, Caller caller, Action end) : IDisposable
    {
        public Caller Caller => caller;

        public void End() => end();

        public void Dispose()
        {
            callers.Note(caller);
            lock (callers._lock) callers._open.Remove(this);
        }
    }
}
