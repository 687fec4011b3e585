using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Simulator;

/// <summary>Notes what each shipped cut must hold, and compares restores with that.</summary>
/// <param name="check">Gets the rows of every restore.</param>
internal sealed class ShippedCuts(CausalChain chain, Action<string> violation, Action<BackupRow[]> check)
{
    private readonly Dictionary<Guid, int> _leastSteps = [];
    private readonly List<(Guid Cut, GroupDescriptor[] Groups, string[] Rows)> _images = [];

    public int Restores { get; private set; }

    public int QuietGroups { get; private set; }

    /// <summary>Reads a log without faults; null while there is none.</summary>
    public static async Task<SegmentLog?> OpenAsync(SortedDictionary<string, byte[]> files)
    {
        using var place = new SimulatedPlace(files);
        if (SegmentLog.AllIn(place, await place.ListAsync("", isDeep: true, default), key: null) is not [var log]) return null;
        foreach (LogFile file in log.Index.All())
        {
            try
            {
                BackupFile opened = await log.OpenAsync(file, default);
                await opened.VerifyAsync(default);
                if (opened.Head.Since == Guid.Empty || opened.Head.Log!.Successor is not null) log.Index.Exclude(file);
            }
            catch (BackupException)
            {
                log.Index.Exclude(file);
            }
        }
        return log;
    }

    /// <param name="acknowledged">The steps of the chain that had ended before the cut was asked for.</param>
    /// <param name="readsRows">Whether all rows of the groups that are not quiet are read too, which delays the next cut.</param>
    public async Task NoteAsync(BackupHead head, ClusterCut cut, int acknowledged, bool readsRows)
    {
        _leastSteps[head.Id] = Math.Max(acknowledged, _leastSteps.GetValueOrDefault(head.Id));
        QuietGroups += cut.Groups.Count(group => group.IsQuiet);
        GroupDescriptor[] marked = [.. cut.Groups.Where(group => !group.IsQuiet).Select(group => group.Summary.Descriptor)];
        if (!readsRows || marked is []) return;
        try
        {
            _images.Add((head.Id, marked, await SegmentShipper.Filter(cut.Image.ReadAsync()).Select(Describe).ToArrayAsync()));
        }
        catch (UnavailableException)
        {
            // The chain and the accounts still check this cut.
        }
    }

    /// <summary>Restores every position that a log offers.</summary>
    public async Task CheckAsync(SegmentLog log)
    {
        foreach (long position in log.Index.FindRestorable()) await RestoreAsync(log, position);
    }

    public async Task<BackupRow[]> RestoreAsync(SegmentLog log, long position)
    {
        BackupFile cut = await log.OpenCutAsync(position, default);
        BackupRow[] rows = await cut.ReadAsync(default).ToArrayAsync();
        string name = $"the restore of position {position}";
        int least = cut.Head.Log!.IsSealed ? chain.Acknowledged : _leastSteps.GetValueOrDefault(cut.Head.Id);
        if (chain.FindSteps(rows) is not { } steps) violation($"{name} holds a write without its cause, or a deleted row");
        else if (steps < least) violation($"{name} lacks acknowledged writes: it has {steps} steps of {least}");
        if (BackupClient.FindTornAccounts(rows) is { } torn) violation($"in {name}, {torn}");
        foreach ((_, GroupDescriptor[] groups, string[] expected) in _images.Where(image => image.Cut == cut.Head.Id))
            Compare(name, rows.Where(row => Array.Exists(groups, group => group.Contains(row.Key.Span))).Select(Describe), expected);
        check(rows);
        Restores++;
        return rows;
    }

    /// <summary>A standby gives its rows new versions, and they expire by its own clock.</summary>
    public void CompareStandby(BackupRow[] standby, BackupRow[] restored)
    {
        HashSet<string> expiring = [.. restored.Where(row => row.TimeToLiveMilliseconds > 0).Select(DescribeContent)];
        Compare("the promoted standby", standby.Select(DescribeContent).Except(expiring), restored.Select(DescribeContent).Except(expiring));
    }

    private void Compare(string name, IEnumerable<string> rows, IEnumerable<string> expected)
    {
        HashSet<string> found = [.. rows];
        if (found.SetEquals(expected)) return;
        violation($"{name} differs from its cut: it lacks [{string.Join(", ", expected.Except(found).Take(5))}] "
            + $"and has [{string.Join(", ", found.Except(expected).Take(5))}]");
    }

    private static string Describe(BackupRow row) => $"{DescribeContent(row)} v{row.Version}";

    private static string DescribeContent(BackupRow row) =>
        $"{row.Family} {Operation.Text(row.Key.Span)}={Operation.Text(row.Value.Span)}{(row.TimeToLiveMilliseconds > 0 ? " expiring" : "")}";
}
