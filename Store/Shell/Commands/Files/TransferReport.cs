namespace Orleans.Raft.Shell;

/// <summary>Shows the progress of import, export, backup and restore, and prints their last line.</summary>
internal static class TransferReport
{
    /// <param name="isApart">Whether the last line goes to standard error, because standard output holds the
    /// rows.</param>
    public static async Task RunAsync(ShellContext context, string title, string done,
        Func<IProgressSink, Task<long>> transfer, bool isApart = false)
    {
        if (isApart && context.Output.Json is not null)
            throw new ShellException("BadOption", "--json and the rows cannot share standard output; name a file");
        long began = context.Options.TimeProvider.GetTimestamp();
        long rows = 0;
        try
        {
            await context.Output.WithProgressAsync(title, async progress => rows = await transfer(progress));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new ShellException("FileFailed",
                $"after {title} began: {exception.Message}; check the file and try again");
        }
        double seconds = context.Options.TimeProvider.GetElapsedTime(began).TotalSeconds;
        double rate = seconds > 0 ? rows / seconds : 0;
        string line = $"{done} {rows} rows in {seconds:0.00} s ({rate:0} rows/s)";
        if (isApart) await context.Options.Log.WriteLineAsync(line);
        else if (context.Output.Json is { } json)
            json.Flag("ok", true).Number("rows", rows).Fraction("seconds", seconds);
        else context.Output.Line(line);
    }
}
