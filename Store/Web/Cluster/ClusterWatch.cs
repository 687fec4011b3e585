using System.Diagnostics;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Asks the cluster about itself, once for all callers, and only while somebody asks.</summary>
internal sealed class ClusterWatch(Backend backend)
{
    /// <summary>The status must come even if the controller or a group does not answer.</summary>
    private static readonly TimeSpan PartTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>A picture costs by the group, so that of a large cluster is used for longer.</summary>
    private static readonly TimeSpan AgePerGroup = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan LeastAge = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MostAge = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();
    private Task<ClusterPicture>? _picture;
    private long _askedAt;
    private ClusterPicture? _last;

    public Task<ClusterPicture> GetAsync(CancellationToken token)
    {
        lock (_lock)
        {
            if (_picture is null || (_picture.IsCompleted && Stopwatch.GetElapsedTime(_askedAt) > LifeOf(_picture)))
                (_askedAt, _picture) = (Stopwatch.GetTimestamp(), Task.Run(AskAsync, CancellationToken.None));
            return _picture.WaitAsync(token);
        }
    }

    /// <summary>Makes the next caller ask again, because something has changed.</summary>
    public void Forget()
    {
        lock (_lock) _picture = null;
    }

    private static TimeSpan LifeOf(Task<ClusterPicture> picture) => picture.IsCompletedSuccessfully
        ? TimeSpan.FromTicks(
            Math.Clamp(picture.Result.Status.Groups.Count * AgePerGroup.Ticks, LeastAge.Ticks, MostAge.Ticks))
        : TimeSpan.Zero;

    private static async Task<T?> TryAsync<T>(Func<CancellationToken, Task<T?>> ask, T? otherwise = default)
    {
        using var limit = new CancellationTokenSource(PartTimeout);
        try
        {
            return await ask(limit.Token).WaitAsync(limit.Token);
        }
        catch (Exception failure) when (failure is KeyValueException or BackupException or OperationCanceledException)
        {
            return otherwise;
        }
    }

    private async Task<ClusterPicture> AskAsync()
    {
        Task<AdministrationAnswer?> groups = AskControllerAsync(new ListGroupsRequest());
        Task<AdministrationAnswer?> nodes = AskControllerAsync(new ListNodesRequest());
        Task<AdministrationAnswer?> balance = AskControllerAsync(new BalanceStatusRequest());
        Task<ScheduleRecord?> backups = ReadAsync(BackupRecords.Schedule, _last?.Backups);
        Task<StandbyRecord?> standby = ReadAsync(BackupRecords.Standby, _last?.Standby);
        Task<RetirementRecord?> retirement = ReadAsync(BackupRecords.Retirement, _last?.Retirement);
        return _last = new ClusterPicture(await backend.Administration.GetStatusAsync(), (await groups)?.Groups, (await nodes)?.Nodes, await backups)
        {
            Standby = await standby is { IsPromoted: false } following ? following : null,
            Retirement = await retirement,
            HotSpot = (await balance)?.Balance?.Recent
                .FirstOrDefault(line => line.Contains(": a split cannot spread its load", StringComparison.Ordinal)),
        };
    }

    private Task<T?> ReadAsync<T>(RecordRow<T> row, T? known) where T : class =>
        TryAsync(async token => (await row.ReadAsync(backend.Records, Consistency.Stale, token)).Record, known);

    private Task<AdministrationAnswer?> AskControllerAsync(AdministrationRequest request) =>
        TryAsync<AdministrationAnswer>(async token => await backend.Administration.AdministerAsync(request, token));
}
