using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <content>Scans: page by page, group by group.</content>
public sealed partial class KvClient
{
    private async IAsyncEnumerable<KeyValueEntry> ScanCoreAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) (start, end) = (Copy(start), Copy(end));
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckBound(start, routes.Limits);
        ArgumentChecks.CheckEnd(end, routes.Limits);
        ArgumentChecks.CheckFamily(options.Family);
        if (options.Limit < 0) throw new KeyValueArgumentException("BadArgument",
            $"The limit is {options.Limit}; it must be 0 (all) or more.");

        var position = new ScanPosition(start.ToArray(), end.ToArray(), options.Reverse);
        int remaining = options.Limit == 0 ? int.MaxValue : options.Limit;
        byte flags = options.Reverse ? ReadBatchWriter.Reverse : (byte)0;
        if (options.KeysOnly) flags |= ReadBatchWriter.KeysOnly;
        bool hasVersions = options is { WithVersions: true, KeysOnly: false };
        if (hasVersions) flags |= ReadBatchWriter.WithVersions;
        while (!position.IsDone && remaining > 0)
        {
            (GroupDescriptor group, OperationAnswer answer) =
                await ReadPageAsync(position, options with { Limit = remaining }, flags, deadline, cancellationToken);
            foreach (KeyValueEntry row in answer.Rows)
            {
                yield return hasVersions ? SplitVersion(row) : row;
                remaining--;
            }
            position.Advance(group, answer, routes.Limits.MaxKeyBytes);
            // Restart the deadline, so that the caller's time spent on the rows does not count.
            if (answer.Rows.Length > 0) deadline = NextDeadline();
        }
    }

    private static KeyValueEntry SplitVersion(KeyValueEntry row) => new(row.Key, row.Value[..^sizeof(long)])
    {
        Version = BinaryPrimitives.ReadInt64LittleEndian(row.Value.Span[^sizeof(long)..]),
    };

    /// <summary>Reads or counts the next page, in the group that owns it. It waits for locks.</summary>
    private async Task<(GroupDescriptor Group, OperationAnswer Answer)> ReadPageAsync(
        ScanPosition position, ScanOptions options, byte flags, TimeSpan deadline, CancellationToken token)
    {
        for (int lockWaits = 0; ;)
        {
            GroupDescriptor group = position.NextGroup(Routes!.Ranges);
            (byte[] from, byte[] to) = position.Within(group);
            var read = new ReadBatchWriter();
            read.AddRange(options.Family, from, to, options.Limit, flags, Limits.ScanPageBytes);
            OperationAnswer answer = await Send(group.Group, KindOf(options.Consistency), read.ToArray(), deadline,
                expected: null, canMove: false, token);
            if (answer.Status == (flags == ReadBatchWriter.CountOnly ? AnswerStatus.Counted : AnswerStatus.Page))
                return (group, answer);
            if (answer.Status != AnswerStatus.WrongRange)
                throw new KeyValueArgumentException("BadArgument", $"{group.Group} refused the scan: {answer.Status}.");
            Learn(answer.Descriptor!);
            bool isLocked = answer.Descriptor!.Group == group.Group && answer.Descriptor.ContainsRange(from, to);
            if (isLocked) await WaitForLockAsync(lockWaits++, deadline);
            else if (position.NextGroup(Routes!.Ranges).Group == group.Group) await RefreshRoutesAsync(deadline);
            if (Now >= EndOf(deadline))
                throw new UnavailableException("No replica could serve the scan before its deadline "
                    + $"({(isLocked ? KeysLocked : RangeMoved)}). Try again.");
        }
    }

    /// <summary>The remaining range of a scan, <c>[Start, End)</c>, which shrinks from one end.</summary>
    private sealed class ScanPosition(byte[] start, byte[] end, bool reverse)
    {
        private byte[] _start = start;
        private byte[] _end = end;

        public bool IsDone { get; private set; } = end.Length > 0 && start.AsSpan().SequenceCompareTo(end) >= 0;

        public GroupDescriptor NextGroup(RangeMap ranges) => reverse ? ranges.FindBefore(_end) : ranges.Find(_start);

        /// <summary>The part of the remaining range that the given group owns.</summary>
        public (byte[] From, byte[] To) Within(GroupDescriptor group) => (
            group.Start.AsSpan().SequenceCompareTo(_start) > 0 ? group.Start : _start,
            group.End.Length > 0 && (_end.Length == 0 || group.End.AsSpan().SequenceCompareTo(_end) < 0)
            ? group.End
            : _end);

        public void Advance(GroupDescriptor group, in OperationAnswer answer, int maxKeyBytes)
        {
            if (answer is { Status: AnswerStatus.Counted, Content.Length: > 0 })
            {
                _start = answer.Content;
            }
            else if (answer.HasMore)
            {
                byte[] last = answer.Rows[^1].Key.ToArray();
                if (reverse) _end = last;
                else if (KeyAfter(last, maxKeyBytes) is { } next) _start = next;
                else IsDone = true;
            }
            else if (reverse)
            {
                IsDone = group.Start.Length == 0 || group.Start.AsSpan().SequenceCompareTo(_start) <= 0;
                _end = group.Start;
            }
            else
            {
                IsDone = group.End.Length == 0 || (_end.Length > 0 && group.End.AsSpan().SequenceCompareTo(_end) >= 0);
                _start = group.End;
            }
        }

        /// <summary>Goes forwards to the end of a part that <see cref="Within"/> gave, or to a key inside it.</summary>
        public void AdvanceTo(byte[] key) => (_start, IsDone) = (key, key.AsSpan().SequenceEqual(_end));

        /// <summary>
        /// The smallest valid key after the given key; null if there is none. This is the key followed by a zero byte,
        /// unless that would exceed the maximum key length.
        /// </summary>
        private static byte[]? KeyAfter(byte[] key, int maxKeyBytes)
        {
            if (key.Length < maxKeyBytes) return KeyRange.NextKey(key);
            return KeyRange.Prefix(key).End is { IsEmpty: false } end ? end.ToArray() : null;
        }
    }
}
