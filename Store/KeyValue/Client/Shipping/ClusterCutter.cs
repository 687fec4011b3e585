using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Takes one cut after another, for continuous backups. A cut costs a group that has changed one log entry, and a quiet group
/// nothing. Calls must not overlap.
/// </summary>
/// <param name="marks">Those of the cut that was shipped last, in key order; none for the first cut.</param>
internal sealed class ClusterCutter(KvClient client, GroupMark[] marks, FaultPoints faults = default)
{
    /// <summary>If groups keep waking in the middle of a cut, all groups get a mark.</summary>
    private const int MostSurprises = 3;

    // Invariant: the destination has each of these groups' rows as they were at that mark.
    private readonly Dictionary<GroupId, MarkSummary> _mayBeQuiet = [];
    private GroupMark[] _marks = marks;
    private Dictionary<uint, GroupMark> _byGroup = marks.ToDictionary(mark => mark.Group);
    private bool _isWarm;

    /// <param name="marksAll">Whether quiet groups get an image too.</param>
    /// <exception cref="UnavailableException">No attempt succeeded in time.</exception>
    public async Task<ClusterCut> CutAsync(bool marksAll, CancellationToken token)
    {
        TimeSpan deadline = client.NextDeadline();
        for (int failures = 1, surprises = 0; ; failures++)
        {
            await client.ReloadRoutesAsync(token);
            if (marksAll || surprises == MostSurprises) _mayBeQuiet.Clear();
            try
            {
                if (await TryCutAsync(token) is { } cut) return cut;
                surprises++;
            }
            catch (UnavailableException failure)
            {
                if (client.Now >= deadline)
                    throw new UnavailableException($"Could not read all groups at one point in time ({failure.Message}).");
                await client.BackOffAsync(failures);
            }
        }
    }

    /// <summary>Asks all groups to refuse writes for good. Only <see cref="ClusterCut.IsSealed"/> shows that all do.</summary>
    public async Task SealAsync(CancellationToken token)
    {
        await client.ReloadRoutesAsync(token);
        await MaintenanceCalls.ForEachAsync(
            client.KnownGroups(), group => client.AskAsync(group, new MaintenanceRequest(MaintenanceStep.Seal), token));
    }

    /// <summary>Lets later cuts build on one whose rows the destination has.</summary>
    /// <param name="isWritten">False if nothing was written, because no row had changed.</param>
    public void Accept(ClusterCut cut, bool isWritten)
    {
        // Another silo would continue from the marks that were written, so the replicas must keep the changes since those.
        _marks = isWritten ? cut.Marks : [.. cut.Marks.Zip(cut.Groups, (mark, group) => mark with
        {
            Image = group.IsQuiet || group.IsTracked ? group.Earlier!.Image : mark.Image,
            TimeMilliseconds = group.Earlier!.TimeMilliseconds,
        })];
        _byGroup = _marks.ToDictionary(mark => mark.Group);
        _mayBeQuiet.Clear();
        foreach (CutGroup group in cut.Groups.Where(group => QuietSurvey.MayBeQuiet(group.Summary, faults)))
            _mayBeQuiet[group.Summary.Descriptor.Group] = group.Summary;
    }

    /// <returns>Null if a group that seemed quiet has changed meanwhile.</returns>
    private async Task<ClusterCut?> TryCutAsync(CancellationToken token)
    {
        DateTimeOffset began = client.Time.GetUtcNow();
        GroupId[] all = faults.Has(FaultPoint.CutKeepsOldGroups) && _marks is not []
            ? Array.ConvertAll(_marks, mark => new GroupId(mark.Group))
            : client.KnownGroups();
        foreach (GroupId gone in _mayBeQuiet.Keys.Except(all).ToArray()) _mayBeQuiet.Remove(gone);
        await SurveyAsync();
        GroupId[] changed = Array.FindAll(all, group => !_mayBeQuiet.ContainsKey(group));
        var cut = new ImageCut(client, changed, token) { Others = [.. _mayBeQuiet.Values.Select(mark => mark.Descriptor)] };
        await cut.HoldAsync(rehearses: !_isWarm);
        _isWarm = true;
        // A write in a quiet group may have caused one that the leaders had accepted when they paused. So ask again now.
        Task<bool> stayedQuiet = changed is [] || faults.Has(FaultPoint.QuietOnlyBeforeHold) ? Task.FromResult(true) : SurveyAsync();
        await Tasks.AwaitAllAsync([stayedQuiet, cut.PinAsync(led => new MaintenanceRequest(MaintenanceStep.Mark, cut.Id)
        {
            Shipped = Array.ConvertAll(led, group => FindMark(group)?.Image ?? 0),
        })]);
        if (!await stayedQuiet) return null;
        Dictionary<GroupId, GroupMark?> earlier = changed.ToDictionary(group => group, FindMark);
        List<GroupReply> described = await cut.AskAllAsync(
            group => new MaintenanceRequest(MaintenanceStep.DescribeMark, cut.Id) { Earlier = earlier[group]?.Image ?? 0 });
        MarkSummary[] marked = [.. described.Select(reply => MarkSummary.Decode(reply.Answers.Span))];
        cut.RequireAllKeysOnce(marked.Select(mark => mark.Descriptor));
        return new ClusterCut(client, cut, changed is [] ? began : cut.Moment,
        [
            .. marked.Select(mark => new CutGroup(mark, earlier[mark.Descriptor.Group], IsQuiet: false))
                .Concat(_mayBeQuiet.Select(quiet => new CutGroup(quiet.Value, FindMark(quiet.Key), IsQuiet: true)))
                .OrderBy(group => new ChangedKey(group.Summary.Descriptor.Start, default), ChangedKey.Order),
        ]);
    }

    /// <summary>Forgets the groups that are not known to be quiet. Returns whether all were.</summary>
    private async Task<bool> SurveyAsync()
    {
        HashSet<GroupId> quiet = await QuietSurvey.RunAsync(client, _mayBeQuiet.Values, faults);
        GroupId[] changed = [.. _mayBeQuiet.Keys.Except(quiet)];
        foreach (GroupId group in changed) _mayBeQuiet.Remove(group);
        return changed is [];
    }

    /// <summary>A new group has the mark of the one that it was split from. With a wrong mark, it sends all its rows.</summary>
    private GroupMark? FindMark(GroupId group) => _byGroup.GetValueOrDefault(group.Value)
        ?? (client.Ranges!.Find(group) is { } known
            ? Array.FindLast(_marks, mark => mark.Start.AsSpan().SequenceCompareTo(known.Start) <= 0)
            : null);
}
