using System.Collections.Concurrent;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Keeps a client from publishing into queues that no silo reads. Thread-safe.</summary>
internal sealed class ProviderCheck(IClusterManifestProvider manifests)
{
    /// <summary>How long a client that knows no silo yet waits for a manifest or a reader.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(10);

    /// <summary>The readers that each refused provider had at its first refusal.</summary>
    private readonly ConcurrentDictionary<string, Guid[]> _refused = [];

    /// <exception cref="OrleansConfigurationException">No silo has the provider.</exception>
    public async Task RequireAsync(IKeyValueStore store, ProviderRuntime runtime, string service, string provider)
    {
        string key = Announcement.KeyOf(service, provider);
        long began = runtime.Time.GetTimestamp();
        while (true)
        {
            GrainManifest[] silos = [.. manifests.Current.Silos.Values];
            if (silos.SelectMany(Announcement.In).Any(named => named.Key == key)) return;
            Guid[] readers = await FindReadersAsync(store, runtime, new StreamKeys(service, provider));
            // A client's manifest can be a minute old. A new reader shows that a silo has got the provider meanwhile.
            if (readers.Except(silos is [] ? [] : _refused.GetOrAdd(key, readers)).Any()) return;
            if (silos is not [] || runtime.Time.GetElapsedTime(began) >= StartTime)
                throw Refusal(service, provider, silos.SelectMany(Announcement.In).Select(named => named.Value));
            await runtime.DelayAsync(StartTime / 20, CancellationToken.None);
        }
    }

    private static OrleansConfigurationException Refusal(string service, string provider, IEnumerable<string> others)
    {
        string list = string.Join(", ", others.Distinct().Order(StringComparer.Ordinal));
        return new($"No silo has the stream provider {Announcement.Describe(service, provider)}, so nothing was "
            + $"published. The silos have {(list.Length == 0 ? "none" : list)}. Give this client the silos' "
            + "Orleans:ServiceId and provider name, or call AddOrleansRaftStreams on the silos.");
    }

    /// <summary>A layout alone shows nothing, because clients of 0.3.0 have stored one for any name.</summary>
    private static async Task<Guid[]> FindReadersAsync(IKeyValueStore store, ProviderRuntime runtime, StreamKeys keys)
    {
        if (await store.GetAsync(keys.Layout) is not { } layout) return [];
        var records = new RecordStore(store, runtime);
        Guid[] readers = await Together.AllAsync(Enumerable.Range(0, StreamLayout.Decode(keys.Layout, layout).Queues)
            .Select(number => keys.Queue(number).Reader)
            .Select(async key => (await records.ReadAsync(key, CancellationToken.None))?.Value is { } bytes
                ? ReaderRecord.Decode(key, bytes).Reader
                : Guid.Empty));
        return Array.FindAll(readers, reader => reader != Guid.Empty);
    }
}
