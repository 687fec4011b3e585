using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> for the versions of a grain's states.</summary>
internal sealed class HistoryActions(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    private const int PageVersions = 1024;

    private static readonly string[] s_selections = ["limit", "version", "at"];

    private readonly StateEdits _edits = new(context, arguments, token);
    private readonly HistoryOperations _histories = new(context, token);

    private long? Version => arguments.Has("version") ? arguments.Integer("version", 1, long.MaxValue, absent: 0) : null;

    public async Task ShowAsync()
    {
        if (s_selections.Count(arguments.Has) > 1)
            throw new ShellException("BadOption", "give only one of --limit, --version and --at");
        (long? number, DateTimeOffset? moment) = (Version, arguments.At(context.Options.TimeProvider));
        long limit = arguments.Integer("limit", 1, long.MaxValue, absent: long.MaxValue);
        StateHistory history = StateHistory.Of(context.Store, await _edits.FindAsync(arguments.Count, changes: false));
        if (number is not null) await PrintAsync(history, await _histories.FindAsync(history, number.Value));
        else if (moment is not null) await PrintAsync(history, await history.FindAsOfAsync(moment.Value, token));
        else await ListAsync(history, limit);
    }

    public async Task RestoreAsync()
    {
        if (Array.Find(["from", "at", "key-file"], arguments.Has) is { } other)
            throw new ShellException("BadOption", $"--version restores from the history, and --{other} from a backup; give only one");
        long number = Version!.Value;
        StateAddress address = await _edits.FindAsync(arguments.Count);
        StateHistory history = StateHistory.Of(context.Store, address);
        KeptVersion version = await _histories.FindAsync(history, number);
        if (version.WrittenAt is { } time) await context.Options.Log.WriteLineAsync($"Note: this uses the version of {time.UtcDateTime:o}.");
        await _edits.RestoreAsync(address, await history.ReadValueAsync(version, token));
    }

    public async Task EraseAsync()
    {
        byte[] key = await new KeySpelling(context, arguments, token).ReadKeyAsync(changes: true);
        long count = await _histories.EraseAsync(StateWords.FilterOf(arguments, key, arguments.Count));
        if (context.Output.Json is { } json) json.Flag("ok", true).Number("erased", count);
        else context.Output.Line($"OK ({count} versions erased)");
    }

    private async Task PrintAsync(StateHistory history, KeptVersion? version)
    {
        StateViews.Print(context.Output, version?.Version ?? 0, version is null ? null : await history.ReadValueAsync(version, token));
        context.Output.Json?.Time("time", version?.WrittenAt);
    }

    private async Task ListAsync(StateHistory history, long limit)
    {
        // A state without a history must give its error alone, and no empty list before it.
        bool hasMore = await history.ListAsync(long.MaxValue, limit: 1, token).AnyAsync(token);
        if (!hasMore) await context.Options.Log.WriteLineAsync($"Note: {ObstacleText.NoSuchGrain}.");
        (long count, long before) = (0, long.MaxValue);
        context.Output.Json?.BeginList("versions");
        while (hasMore && count < limit)
        {
            int wanted = (int)Math.Min(limit - count, PageVersions);
            long end = count + wanted;
            await foreach (KeptVersion version in history.ListAsync(before, wanted, token))
            {
                Describe(version);
                await context.Output.FlushIfFullAsync();
                (count, before) = (count + 1, version.Version);
            }
            hasMore = count == end;
        }
        context.Output.EndList($"({count} rows)");
    }

    /// <remarks>The time has all its digits, so that <c>--at</c> finds this version by it.</remarks>
    private void Describe(KeptVersion version)
    {
        if (context.Output.Json is { } json)
        {
            json.BeginItem().Number("version", version.Version).Time("time", version.WrittenAt)
                .Flag("cleared", version.Bytes is null).Number("bytes", version.Bytes).End();
            return;
        }
        context.Output.Line($"version={version.Version} time={(version.WrittenAt is { } time ? $"{time.UtcDateTime:o}" : "unknown")} "
            + (version.Bytes is { } bytes ? $"bytes={bytes}" : "cleared"));
    }
}
