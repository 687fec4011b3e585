using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Warns if the store has grain states or reminders, but none under this silo's service id. The keys contain that id,
/// so after a change of it all data seems to be lost.
/// </summary>
internal sealed partial class ServiceIdCheck(IServiceProvider services, ILogger<ServiceIdCheck> logger)
{
    private const int MaxNamed = 5;

    private static readonly string[] Kinds = ["grains", "state", "transactional", "reminders"];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        string own = services.GetCluster().ServiceId;
        try
        {
            foreach (string kind in Kinds)
                if (await FindKeyAsync(new GrainKeys(kind, own).All, cancellationToken) is not null) return;
            var others = new SortedSet<string>(StringComparer.Ordinal);
            foreach (string kind in Kinds) await AddIdsAsync(kind, others, cancellationToken);
            // Another silo may have written the first state meanwhile.
            others.Remove(ProviderKeys.Part(own));
            if (others.Count > 0) LogOnlyOthers(logger, own, string.Join("', '", others));
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, own, failure.Message);
        }
    }

    /// <summary>Reads one row for each service id, and skips the rest of that id's rows.</summary>
    private async Task AddIdsAsync(string kind, SortedSet<string> ids, CancellationToken token)
    {
        string prefix = ProviderKeys.Prefix(kind);
        var rest = KeyRange.Prefix(prefix);
        while (ids.Count < MaxNamed && await FindKeyAsync(rest, token) is { } key)
        {
            int slash = key.Span[prefix.Length..].IndexOf((byte)'/');
            ReadOnlyMemory<byte> start = slash < 0 ? key : key[..(prefix.Length + slash + 1)];
            ids.Add(ProviderKeys.Describe(start[prefix.Length..]).TrimEnd('/'));
            rest = rest with { Start = KeyRange.Prefix(start).End };
        }
    }

    private async Task<ReadOnlyMemory<byte>?> FindKeyAsync(KeyRange range, CancellationToken token)
    {
        await foreach (KeyValueEntry row in services.GetStore().ScanAsync(range, new ScanOptions { Limit = 1 }, token))
            return row.Key;
        return null;
    }

    [LoggerMessage(166, LogLevel.Warning, "The store has no grain state or reminder of this silo's service id "
        + "'{ServiceId}', but it has some of '{Others}'. If that data is this application's, set Orleans:ServiceId to "
        + "its id. Otherwise all grains begin empty.")]
    private static partial void LogOnlyOthers(ILogger logger, string serviceId, string others);

    [LoggerMessage(167, LogLevel.Information, "This silo starts without checking that the store's data belongs to its "
        + "service id '{ServiceId}'. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string serviceId, string reason);
}
