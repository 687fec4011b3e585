using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Writes the rows of a file into the store, after checking that every line of the file can be read.</summary>
/// <param name="format">Null to recognize the format.</param>
/// <param name="encoding">Null to use the file's byte-order mark, or else UTF-8.</param>
/// <param name="log">Gets warnings for the user.</param>
internal sealed class Importer(
    IKeyValueStore store, string path, ImportFormat? format, TextEncoding? encoding, TextWriter log)
{
    private const int ReportEveryRows = 256;

    private readonly ImportedStates _states = new(store);

    private bool _hasRowsOfGrains, _hasQueue;
    private long _highestSequence;

    /// <summary>Whether the rows of streams are left out. Otherwise a file that has some is refused.</summary>
    public bool SkipsStreams { get; init; }

    /// <summary>Whether the file may replace what grains have stored.</summary>
    public bool OverwritesGrains { get; init; }

    /// <returns>How many rows were written: all rows of the file, except those that it leaves out.</returns>
    /// <exception cref="ShellException">A line is invalid, in which case nothing was written, or a write failed. The
    /// message names the file, the line, the reason, and how many rows were written.</exception>
    public async Task<long> RunAsync(IProgressSink progress, CancellationToken cancellationToken)
    {
        ImportSource source;
        try
        {
            source = await ImportSource.OpenAsync(path, encoding, cancellationToken);
        }
        catch (Exception exception) when (exception is BadLineException or InvalidDataException)
        {
            throw Refusal(1, exception);
        }
        await using (source)
        {
            ImportFormat found = format ?? ImportFormats.Recognize(path, source);
            if (source.IsBytes && found != ImportFormat.Tsv)
                throw new ShellException("BadOption", $"--encoding bytes is for tsv files, and '{path}' is read as "
                    + $"{found.ToString().ToLowerInvariant()}; name the encoding of its text, or the format by --format");
            // A header that is taken for a row is stored, and value<TAB>key would turn all rows round.
            if (format is null && found == ImportFormat.Tsv && CsvHeader.Find(source.Head) is { Delimiter: '\t' } names)
                throw Refusal(names.LinesAbove + 1, new BadLineException("this line looks like the names of the "
                    + "columns; add --format csv if it is a header, or --format tsv if it is a row"));
            if (format is null && found == ImportFormat.Tsv && CsvHeader.FindQuotedRow(source.Head) is { } line)
                throw Refusal(line, new BadLineException("the fields are in quotes; add --format csv to remove the "
                    + "quotes, or --format tsv to store them"));
            long rows = await CheckAsync(source, found, progress, cancellationToken);
            if (found == ImportFormat.Csv && CsvHeader.Find(source.Head) is { Titles: > 0 } header)
                await log.WriteLineAsync($"Note: line {header.LinesAbove + 1} of '{path}' names the columns. The text "
                    + "above it is skipped.");
            IAsyncEnumerable<TransferRow> again = ReadAgainAsync(source, found, rows, cancellationToken);
            if (_hasRowsOfGrains && !OverwritesGrains) await RequireNoGrainChangesAsync(again, cancellationToken);
            if (_highestSequence > 0) await PrepareQueuesAsync(again, cancellationToken);
            long written = await WriteAsync(source, found, rows, progress, cancellationToken);
            if (_states.HasOldRows) await MoveStatesAsync(again, cancellationToken);
            if (_states.HasStates && await _states.RestartRecordersAsync(cancellationToken))
                await log.WriteLineAsync("Note: an import gives grain states new versions, so it leaves out their histories. These begin "
                    + "again now, and feeds send all states again.");
            return written;
        }
    }

    /// <summary>Each enumeration reads the checked rows from their start.</summary>
    private static async IAsyncEnumerable<TransferRow> ReadAgainAsync(
        ImportSource source, ImportFormat found, long rows, [EnumeratorCancellation] CancellationToken token)
    {
        using IRowReader reader = ImportFormats.Open(found, source);
        for (long count = 0; count < rows && await reader.ReadAsync(token) is { } row; count++) yield return row;
    }

    private async Task RequireNoGrainChangesAsync(IAsyncEnumerable<TransferRow> rows, CancellationToken token)
    {
        if (await ImportedProviderRows.FindOverwrittenAsync(store, rows, token) is not { } key) return;
        throw new ShellException("Reserved", $"'{path}' would replace what grains have stored, such as {key}; nothing "
            + "was written; import into a new cluster, change single states with 'state put', or stop the "
            + "application's writes and add --allow-reserved");
    }

    private async Task PrepareQueuesAsync(IAsyncEnumerable<TransferRow> rows, CancellationToken token)
    {
        if (store is not KvClient client) return;
        try
        {
            await RestoredQueues.PrepareAsync(client, _highestSequence,
                rows.Select(row => RestoredQueues.FromExport(row.Family, row.Key))
                    .Where(row => row is not null).Select(row => row!.Value), token);
        }
        catch (AccessDeniedException) when (!_hasQueue)
        {
            await log.WriteLineAsync($"Note: keys of '{path}' end in 16 digits. If they are the rows of a queue, "
                + "import the file again as an administrator, before the queue gets a new row.");
        }
        catch (AccessDeniedException denied)
        {
            throw new ShellException(denied.Code, $"keys of '{path}' end in 16 hexadecimal digits, as those of a queue "
                + "do, so this store must first skip their numbers; nothing was written; import as an administrator");
        }
    }

    private async Task MoveStatesAsync(IAsyncEnumerable<TransferRow> rows, CancellationToken token)
    {
        long leftOut = await _states.MoveAsync(rows.Where(row => row.Family == ColumnFamily.Default)
            .Select(row => new KeyValueEntry(row.Key, row.Value)), token);
        if (leftOut > 0)
            await log.WriteLineAsync($"Note: the store already has {leftOut} of the grain states in '{path}', and "
                + $"keeps its own. The file's rows for them stay below {StateKind.OldRoot}, where they are ignored.");
    }

    /// <summary>Reads all rows without keeping them, because the file may be larger than the memory.</summary>
    private async Task<long> CheckAsync(
        ImportSource source, ImportFormat found, IProgressSink progress, CancellationToken cancellationToken)
    {
        StoreLimits? limits = await store.GetLimitsAsync(cancellationToken);
        using IRowReader reader = ImportFormats.Open(found, source);
        var keys = new RepeatedKeys();
        (long rows, long foreign) = (0, 0);
        try
        {
            while (await reader.ReadAsync(cancellationToken) is { } row)
            {
                limits?.Check(row.Key, row.Value);
                Note(row, reader.LineNumber);
                if (IsOfOtherStore(row)) foreign++;
                keys.Add(row, reader.LineNumber);
                if (rows <= CsvHeader.MaxTitles && found == ImportFormat.Tsv)
                    await NoteSpreadsheetAsync(row, isFirst: rows == 0, reader.LineNumber);
                if (++rows % ReportEveryRows == 0) progress.Report(source.PartRead, $"{rows} rows checked");
            }
            foreach (string note in keys.Describe(path)) await log.WriteLineAsync(note);
            if (foreign > 0)
                await log.WriteLineAsync($"Note: {foreign} rows of '{path}' are left out, as in a restore. They "
                    + "belong to the processes or backups of the exported store, as its locks do.");
            return rows;
        }
        catch (DecoderFallbackException refusal)
        {
            throw Refusal(reader.LineNumber, source.Explain(refusal));
        }
        catch (Exception exception)
            when (exception is BadLineException or KeyValueArgumentException or InvalidDataException)
        {
            throw Refusal(reader.LineNumber, exception);
        }
    }

    private void Note(TransferRow row, long line)
    {
        if (!SkipsStreams && ImportedProviderRows.IsOfStreams(row))
            throw new ShellException("Reserved", $"file '{path}', line {line}: this row belongs to a stream's queue, "
                + "which would lose events after an import; nothing was written; copy streams with backup and restore, "
                + "or add --without-streams to import the rest without their events");
        _states.Note(row.Key.Span, row.Value.Span);
        _hasRowsOfGrains = _hasRowsOfGrains || ImportedProviderRows.IsOfGrain(row);
        if (RestoredQueues.FromExport(row.Family, row.Key) is not { } numbered) return;
        _highestSequence = Math.Max(_highestSequence, numbered.Version);
        _hasQueue |= RestoredQueues.HasLetter(numbered);
    }

    /// <summary>Warns if one of the first rows has a spreadsheet's header, or the very first has its quotes. They are
    /// imported anyway, because they may be data.</summary>
    private async Task NoteSpreadsheetAsync(TransferRow row, bool isFirst, long line)
    {
        bool isHeader = CsvHeader.NamesKeyAndValue(row);
        if (isHeader && !isFirst)
            await log.WriteLineAsync($"Note: line {line} of '{path}' looks like a spreadsheet's column names, below a "
                + "title. These lines are stored as data; if they are not data, delete their keys.");
        else if (isFirst && (isHeader || (IsQuoted(row.Key.Span) && IsQuoted(row.Value.Span))))
            await log.WriteLineAsync($"Note: the first line of '{path}' looks like a spreadsheet's. Its column names or "
                + "quotes are stored as data; if they are not data, import the file with --format csv.");

        static bool IsQuoted(ReadOnlySpan<byte> text) => text is [(byte)'"', .., (byte)'"'];
    }

    /// <summary>Writes only the rows that were checked. The file may have grown since.</summary>
    private async Task<long> WriteAsync(ImportSource source, ImportFormat found, long rows, IProgressSink progress,
        CancellationToken cancellationToken)
    {
        using IRowReader reader = ImportFormats.Open(found, source);
        var window = new WriteWindow(store, cancellationToken) { Log = log };
        (long Line, Exception Exception)? unread = null;
        for (long row = 1; row <= rows && window.Failure is null; row++)
        {
            try
            {
                TransferRow next = await reader.ReadAsync(cancellationToken)
                    ?? throw new BadLineException("the file ends here");
                // An import gives rows new versions, so those of a history would belong to no state.
                if (!HistoryKey.IsOfHistory(next.Family, next.Key.Span) && !IsOfOtherStore(next)
                    && !ImportedProviderRows.IsOfStreams(next))
                    await window.AddAsync(reader.LineNumber, next);
            }
            catch (Exception exception)
            {
                // Report the failure only after the earlier writes have completed.
                unread = (reader.LineNumber, exception);
                break;
            }
            if (row % ReportEveryRows == 0) progress.Report((double)row / rows, $"{window.Acknowledged} rows");
        }
        await window.DrainAsync();
        if ((window.Failure ?? unread) is { } failure) Fail(failure.Item1, failure.Item2, window.Acknowledged);
        return window.Acknowledged;
    }

    private static bool IsOfOtherStore(TransferRow row) =>
        row.Family == ColumnFamily.Default && !ReservedKeyTable.IsRestored(row.Key.Span);

    private ShellException Refusal(long line, Exception exception)
    {
        long place = Math.Max(1, (exception as BadLineException)?.Line ?? line);
        string code = exception is KeyValueArgumentException refused ? refused.Code : "BadLine";
        string cause = exception is InvalidDataException ? "the compressed file is damaged or cut short: " : "";
        return new ShellException(code, $"file '{path}', line {place}: {cause}{exception.Message.TrimEnd('.')}; "
            + "nothing was written; correct the file and import again");
    }

    private void Fail(long line, Exception exception, long written)
    {
        string where = $"file '{path}', line {line}";
        throw exception switch
        {
            BadLineException or InvalidDataException or DecoderFallbackException => new ShellException("BadLine",
                $"{where}: the file was changed while it was imported: {exception.Message}; {written} rows before it were "
                + "written; import again"),
            OutcomeUnknownException unknown => new ShellException(unknown.Code,
                $"{where}: {unknown.Message}; {written} rows were written, and perhaps this row too; import again"),
            KeyValueException refused => new ShellException(refused.Code,
                $"{where}: {refused.Message.TrimEnd('.')}; {written} rows were written"),
            IOException failed => new ShellException("FileFailed",
                $"{where} cannot be read: {failed.Message}; {written} rows before it were written"),
            _ => Rethrow(exception),
        };
    }

    private static Exception Rethrow(Exception exception)
    {
        ExceptionDispatchInfo.Throw(exception);
        return exception;
    }
}
