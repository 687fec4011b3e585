using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets a silo stop although most seeds have stopped before it, as happens whenever a whole cluster stops. Orleans
/// would try for minutes to record that the silo leaves. This table gives up instead, and the silo's row stays as if
/// the silo had been killed.
/// </summary>
internal sealed class LeavingMembershipTable(IMembershipTable inner, ILogger logger) : ForwardingMembershipTable(inner)
{
    private const string UnavailableEtag = "unavailable";

    /// <summary>Long enough for the seeds to elect a leader.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private volatile MembershipTableData? _latest;
    private volatile SiloAddress? _leaving;
    private volatile bool _hasGivenUp;

    public void BeginLeaving(SiloAddress self) => _leaving = self;

    public override async Task<MembershipTableData> ReadAll()
    {
        if (_leaving is null || _latest is not { } latest) return _latest = await Inner.ReadAllAsync();
        // The fallback has version 0. Orleans ignores a table older than its own copy, so it does not tell other silos
        // about a change that was never written.
        return await TryAsync(() => Inner.ReadAllAsync(),
            new MembershipTableData([.. latest.Members], new TableVersion(0, UnavailableEtag)));
    }

    public override Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        entry.SiloAddress.Equals(_leaving)
            // The call that gives up returns false. Orleans then rereads the table, gets the fallback with version 0,
            // and retries. The retry returns true without writing, so that the shutdown can continue.
            ? TryAsync(() => Inner.UpdateRowAsync(entry, etag, tableVersion),
                tableVersion.VersionEtag == UnavailableEtag)
            : Inner.UpdateRowAsync(entry, etag, tableVersion);

    private async Task<T> TryAsync<T>(Func<Task<T>> call, T otherwise)
    {
        if (_hasGivenUp) return otherwise;
        try
        {
            return await call().WaitAsync(Patience);
        }
        catch (Exception failure) when (failure is TimeoutException or KeyValueException)
        {
            if (!Interlocked.Exchange(ref _hasGivenUp, true)) ClusteringLog.LeavesUnrecorded(logger);
            return otherwise;
        }
    }
}
