using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Reads of the state as it is now.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// Answers a batch of reads, one answer each, or a single <see cref="AnswerStatus.Malformed"/> if the bytes are not
    /// a batch. Once the answers take <see cref="StoreLimits.MaxBatchBytes"/>, the rest is answered by
    /// <see cref="AnswerStatus.Busy"/>.
    /// </summary>
    public void Read(ReadOnlySpan<byte> readBatch, AnswerBatchWriter answers) =>
        Read(readBatch, answers, isStale: false);

    /// <inheritdoc cref="Read(ReadOnlySpan{byte}, AnswerBatchWriter)"/>
    /// <param name="isStale">A stale read ignores locks. Other reads must wait for a prepared write, because its
    /// transaction may have committed already.</param>
    internal void Read(ReadOnlySpan<byte> readBatch, AnswerBatchWriter answers, bool isStale)
    {
        ArgumentNullException.ThrowIfNull(answers);
        var framing = new ReadBatchReader(readBatch);
        while (framing.MoveNext())
        {
        }
        if (framing.IsMalformed)
        {
            answers.Add(AnswerStatus.Malformed);
            return;
        }
        // Rows that are read and not sent count towards the limit too.
        long answersEnd = (long)answers.Length + Limits.MaxBatchBytes;
        KeyLocks? locks = isStale || Faults.Has(FaultPoint.ReadPassesLock) ? null : Transactions.Locks;
        var reads = new ReadBatchReader(readBatch);
        while (reads.MoveNext())
        {
            AnswerStatus status = reads.Check(Limits);
            if (status != AnswerStatus.Ok) answers.Add(status);
            else if (answers.Length > answersEnd) answers.Add(AnswerStatus.Busy);
            else if (IsSealed && !isStale && RefusesSealed(in reads)) answers.Add(AnswerStatus.Frozen);
            else if (!isStale && WouldServeOverdue(in reads)) answers.AddLocked(_encodedDescriptor);
            else if (reads.IsScan) answersEnd -= Scan(in reads, locks?.FirstWritten(in reads), answers);
            else if (!Descriptor.Contains(reads.Key)) answers.AddWrongRange(_encodedDescriptor);
            else if (locks?.Blocks(reads.Family, reads.Key, isWrite: false) == true)
                answers.AddLocked(_encodedDescriptor);
            else if (reads.WantsVersion) GetRow(reads.Family, reads.Key, answers);
            else Get(reads.Family, reads.Key, answers);
        }
    }

    private void Get(ColumnFamily family, ReadOnlySpan<byte> key, AnswerBatchWriter answers)
    {
        if (Rows.TryGet(family, key, out ReadOnlySpan<byte> value, out _)) answers.AddValue(value);
        else answers.Add(AnswerStatus.NotFound);
    }

    private void GetRow(ColumnFamily family, ReadOnlySpan<byte> key, AnswerBatchWriter answers)
    {
        // The cluster supports versions, so this group is about to reach that level too.
        if (Level.Number < FeatureLevel.Versions) answers.Add(AnswerStatus.Busy);
        else if (!Rows.TryGet(family, key, out ReadOnlySpan<byte> value, out RowHeader header))
            answers.Add(AnswerStatus.NotFound);
        else answers.AddRow(new FoundVersion((long)VersionOf(header), DetailOf(header)), value);
    }

    /// <param name="locked">
    /// A locked key at which the page must stop. If no row comes before it, the scan has to wait.
    /// </param>
    /// <returns>The bytes that were read for an answer without values; else 0.</returns>
    private long Scan(in ReadBatchReader scan, byte[]? locked, AnswerBatchWriter answers)
    {
        if (IsAnsweredByTotals(in scan) && locked is null && !MayBeOverdue(scan.Family))
        {
            answers.AddCounted(Rows.CountOf(scan.Family), next: []);
            return 0;
        }
        if (scan.HasVersions && Level.Number < FeatureLevel.Versions)
        {
            answers.Add(AnswerStatus.Busy);
            return 0;
        }
        using IRowCursor cursor = Rows.Cursor(scan.Family);
        bool found = cursor.Seek(in scan);
        bool mustWait = locked is not null && (!found || cursor.HasReached(in scan, locked));
        if (mustWait || !Descriptor.ContainsRange(scan.Start, scan.End))
        {
            if (Descriptor.ContainsRange(scan.Start, scan.End)) answers.AddLocked(_encodedDescriptor);
            else answers.AddWrongRange(_encodedDescriptor);
            return 0;
        }
        if (scan.IsCount || scan.IsKeysOnly) return ScanKeys(in scan, cursor, found, locked, answers);
        int maxRows = scan.Limit == 0 ? int.MaxValue : scan.Limit;
        int maxBytes = PageBytesOf(in scan);
        answers.BeginPage();
        while (found && answers.PageRows < maxRows && !cursor.HasReached(in scan, locked)
            && answers.TryAddRow(cursor.Key.Span, cursor.Value.Span, maxBytes,
                scan.HasVersions ? VersionOf(cursor.Header) : null))
            found = cursor.Move(in scan);
        answers.EndPage(more: found || locked is not null);
        return 0;
    }

    private int PageBytesOf(in ReadBatchReader scan) =>
        scan.MaxBytes == 0 ? Limits.ScanPageBytes : Math.Min(scan.MaxBytes, Limits.ScanPageBytes);
}
