using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The store as of one moment, as the changes since the cut that was shipped last.</summary>
internal sealed class ClusterCut : IAsyncDisposable
{
    private readonly CutGroup[] _marked;

    /// <param name="groups">All groups, in key order.</param>
    public ClusterCut(KvClient client, ImageCut cut, DateTimeOffset moment, CutGroup[] groups)
    {
        (Groups, Moment, _marked) = (groups, moment, Array.FindAll(groups, group => !group.IsQuiet));
        Image = new ClusterImage(client, cut, Array.ConvertAll(_marked, group => group.Summary.Image))
        {
            IsReadAgain = true,
            NeedsNoDrop = true,
        };
        Sections = ClusterChanges.SectionsOf(groups.Select(group => (group.Summary.Descriptor, group.Changes)));
    }

    public IReadOnlyList<CutGroup> Groups { get; }

    /// <summary>By the client's clock. Every write that was acknowledged before the cut was asked for is in it.</summary>
    public DateTimeOffset Moment { get; }

    /// <summary>The images of the groups that are not quiet.</summary>
    public ClusterImage Image { get; }

    public IReadOnlyList<BackupSection> Sections { get; }

    /// <inheritdoc cref="ClusterImage.HighestVersion"/>
    public long HighestVersion => Groups.Max(group => group.Summary.Image.LastVersion);

    /// <summary>Whether no application's write can follow.</summary>
    public bool IsSealed => Groups.All(group => group.Summary.IsSealed);

    /// <summary>What the next cut builds on, once this one is shipped.</summary>
    public GroupMark[] Marks => [.. Groups.Select(group => group.IsQuiet ? group.Earlier! : GroupMark.Of(group.Summary, Image.Id))];

    /// <inheritdoc cref="ClusterChanges.ReadAsync"/>
    public IAsyncEnumerable<BackupRow> ReadChangesAsync(CancellationToken token) =>
        Image.ReadGroupsAsync(number => (_marked[number].Earlier?.Image ?? 0, _marked[number].Changes), token);

    /// <summary>Prepares the image for reading all its rows, while later cuts are taken.</summary>
    public async Task KeepAsync(KvClient client, CancellationToken token)
    {
        Invariant.Require(_marked.Length == Groups.Count, "cannot read all rows of a cut that has left out groups");
        Image.NeedsNoDrop = false;
        await MaintenanceCalls.ForEachAsync(Groups.Select(group => group.Summary.Descriptor.Group),
            group => client.AskAsync(group, new MaintenanceRequest(MaintenanceStep.Keep, Image.Id), token));
    }

    public ValueTask DisposeAsync() => Image.DisposeAsync();
}

/// <summary>One group of a <see cref="ClusterCut"/>.</summary>
/// <param name="Summary">The group's latest mark. If the group is quiet, that mark is from an earlier cut.</param>
/// <param name="Earlier">The mark that was shipped last; null if none of the group's rows were shipped.</param>
internal sealed record CutGroup(MarkSummary Summary, GroupMark? Earlier, bool IsQuiet)
{
    /// <summary>Whether its replicas track the changes since <see cref="Earlier"/>. A restart can end that.</summary>
    public bool IsTracked => Summary.Changes.PassedMilliseconds is not null;

    public ChangeSummary Changes => IsQuiet ? new(0, PassedMilliseconds: 0, Keys: 0, [])
        : Earlier is not null && (IsTracked || Earlier.StillHolds(Summary))
        ? Summary.Changes with { PassedMilliseconds = Math.Max(0, Summary.TimeMilliseconds - Earlier.TimeMilliseconds) }
        : Summary.Changes with { PassedMilliseconds = null, Ranges = [] };
}
