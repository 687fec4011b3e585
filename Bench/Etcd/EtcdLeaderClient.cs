using System.Buffers;
using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Raft.Bench;

/// <summary>
/// Calls etcd's leader with TLS, for any number of callers, and follows it to another member. A slow call is never
/// repeated, because repeats would turn a pause into an overload. A call that has failed is repeated at the new leader.
/// </summary>
internal sealed class EtcdLeaderClient : IDisposable
{
    private const int AnswerMaxBytes = 64 << 10;
    private const int Unavailable = 14;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_searchPause = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();
    private readonly X509Certificate2 _certificate;
    private readonly EtcdConnection[] _members;
    private Task<int>? _leader;

    /// <param name="certificate">What all members show. It is disposed of with this client.</param>
    public EtcdLeaderClient(IEnumerable<string> endpoints, X509Certificate2 certificate) =>
        (_certificate, _members) = (certificate, [.. endpoints.Select(at => new EtcdConnection(at, certificate))]);

    /// <summary>The version that etcd has reported; empty before the first search for the leader.</summary>
    public string Version { get; private set; } = "";

    /// <summary>Asks the members again which of them leads.</summary>
    public Task<int> FindLeaderAsync() => Replace(_leader);

    public Task PutAsync(byte[] key, byte[] value) => CallAsync(async (member, buffer) =>
    {
        await member.PutAsync(EtcdMessages.Put(key, value), buffer, default);
        return null;
    });

    /// <inheritdoc cref="EtcdClient.GetLengthAsync"/>
    public Task<int?> GetLengthAsync(byte[] key) => CallAsync(async (member, buffer) =>
    {
        int length = await member.RangeAsync(EtcdMessages.Range(key), buffer, default);
        return EtcdMessages.TryReadValue(buffer.AsSpan(0, length), out ReadOnlySpan<byte> value) ? value.Length : null;
    });

    public void Dispose()
    {
        foreach (EtcdConnection member in _members) member.Dispose();
        _certificate.Dispose();
    }

    private static bool IsTransient(Exception failure) =>
        failure is HttpRequestException or IOException or EtcdException { Status: Unavailable };

    private async Task<int?> CallAsync(Func<EtcdConnection, byte[], Task<int?>> call)
    {
        long began = Stopwatch.GetTimestamp();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(AnswerMaxBytes);
        Task<int> leader = _leader ?? Replace(null);
        while (true)
        {
            try
            {
                int? result = await call(_members[await leader], buffer);
                ArrayPool<byte>.Shared.Return(buffer);
                return result;
            }
            catch (Exception failure) when (IsTransient(failure) && Stopwatch.GetElapsedTime(began) < s_timeout)
            {
                leader = Replace(leader);
            }
        }
    }

    /// <summary>All calls that have failed at one leader share the search for the next.</summary>
    private Task<int> Replace(Task<int>? failed)
    {
        lock (_lock) return _leader is not null && _leader != failed ? _leader : _leader = Task.Run(SearchAsync);
    }

    private async Task<int> SearchAsync()
    {
        byte[] buffer = new byte[AnswerMaxBytes];
        string problem = "";
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < s_timeout; await Task.Delay(s_searchPause))
        {
            for (int member = 0; member < _members.Length; member++)
            {
                try
                {
                    int length = await _members[member].StatusAsync(buffer, default);
                    (bool isLeader, Version) = EtcdMessages.ReadStatus(buffer.AsSpan(0, length));
                    if (isLeader) return member;
                }
                catch (Exception failure) when (IsTransient(failure))
                {
                    problem = $" The last failure: {failure.GetBaseException().Message}";
                }
            }
        }
        throw new EtcdException(-1, $"etcd has had no leader for {s_timeout.TotalSeconds} s.{problem}");
    }
}
