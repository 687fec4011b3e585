namespace Orleans.Raft.KeyValue;

/// <summary>
/// What has changed between an earlier <see cref="ClusterImage"/> and a later one. A group that does not know its
/// changes, as after a restart, gives all its rows instead.
/// </summary>
internal sealed class ClusterChanges
{
    private readonly ClusterImage _image;
    private readonly ulong _earlier;
    private readonly List<ChangeSummary> _groups;

    /// <param name="groups">What each of <paramref name="descriptors"/> knows.</param>
    internal ClusterChanges(
        ClusterImage image, ulong earlier, IEnumerable<GroupDescriptor> descriptors, List<ChangeSummary> groups)
    {
        (_image, _earlier, _groups) = (image, earlier, groups);
        Sections = SectionsOf(descriptors.Zip(groups));
    }

    /// <param name="groups">All groups, in key order.</param>
    internal static List<BackupSection> SectionsOf(IEnumerable<(GroupDescriptor, ChangeSummary)> groups)
    {
        List<BackupSection> sections = [];
        foreach ((GroupDescriptor group, ChangeSummary changes) in groups)
        {
            Begin(group.Start, changes.PassedMilliseconds);
            foreach (KeyRange range in changes.Ranges)
            {
                Begin(range.Start, passed: null);
                if (!range.End.Span.SequenceEqual(group.End)) Begin(range.End, changes.PassedMilliseconds);
            }
        }
        return sections;

        void Begin(ReadOnlyMemory<byte> start, long? passed)
        {
            if (sections is [.., var empty] && empty.Start.Span.SequenceEqual(start.Span))
                sections.RemoveAt(sections.Count - 1);
            if (sections is not [.., var last] || last.PassedMilliseconds != passed)
                sections.Add(new BackupSection(start, passed));
        }
    }

    public IReadOnlyList<BackupSection> Sections { get; }

    /// <summary>The size of all rows of the later image.</summary>
    internal long KeyValueBytes => _groups.Sum(group => group.KeyValueBytes);

    /// <summary>Whether every group knows its changes.</summary>
    public bool AreAllKnown => _groups.TrueForAll(group => group.PassedMilliseconds is not null);

    /// <summary>Whether the groups that know their changes hold at least half of the data.</summary>
    public bool AreMostKnown => _groups.Exists(group => group.PassedMilliseconds is not null)
        && _groups.Sum(group => group.PassedMilliseconds is null ? -group.KeyValueBytes : group.KeyValueBytes) >= 0;

    /// <summary>Reads the rows and deletions, instead of <see cref="ClusterImage.ReadAsync"/>.</summary>
    /// <exception cref="UnavailableException">
    /// A group does not answer, or has lost its image or its changes.
    /// </exception>
    public IAsyncEnumerable<BackupRow> ReadAsync(CancellationToken cancellationToken = default) =>
        _image.ReadGroupsAsync(number => (_earlier, _groups[number]), cancellationToken);
}
