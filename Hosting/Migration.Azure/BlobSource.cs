using System.Runtime.CompilerServices;
using Azure;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Orleans' Azure Blob storage has the names <c>NAME-TYPE/KEY.json</c>, without a service id.</summary>
internal sealed class BlobSource(BlobContainerClient container) : StateSource
{
    private const string End = ".json";

    public static ListedState Describe(string blob, KnownState[] known)
    {
        (KnownState State, GrainId Grain)[] candidates = [.. known
            .Select(state => (State: state, Start: SourceKeys.ForBlob($"{state.Name}-{state.GrainType}/")))
            .Where(one => blob.Length > one.Start.Length + End.Length
                && blob.StartsWith(one.Start, StringComparison.Ordinal))
            .Select(one =>
                (one.State, GrainId.Create(one.State.GrainType, IdSpan.Create(blob[one.Start.Length..^End.Length]))))];
        return new ListedState(blob, candidates, [.. candidates.Select(one => one.State)])
        {
            IsKeyUnclear = blob.Contains('\ufffd', StringComparison.Ordinal),
            // A text in a key may have had backslashes, or dots that the name has lost: "./a" is stored as "a".
            MayBeShared = blob.AsSpan().Count('/') > 1 || candidates.Any(one => one.State.MayHaveTextInKey),
            IsRarelyShared = blob.AsSpan().Count('/') == 1,
        };
    }

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        await foreach (Page<BlobItem> page in container
            .GetBlobsAsync(BlobTraits.None, BlobStates.None, prefix: null, token).AsPages(after, PageStates))
        {
            BlobItem[] states = [.. page.Values.Where(blob => blob.Name.EndsWith(End, StringComparison.Ordinal))];
            ListedState[] filled = [.. states.Where(blob => blob.Properties.ContentLength != 0)
                .Select(blob => Describe(SourceKeys.ForBlob(blob.Name), known) with
                {
                    Row = new SourceRow(new SourceKey(SourceKeys.AzureBlob, SourceKeys.ForBlob(blob.Name)), async reading =>
                        (await container.GetBlobClient(blob.Name).DownloadContentAsync(reading)).Value.Content.ToArray()),
                })];
            yield return new StatePage(filled, page.ContinuationToken is { Length: > 0 } place ? place : null)
            {
                Foreign = page.Values.Count - states.Length,
                Empty = states.Length - filled.Length,
            };
        }
    }
}
