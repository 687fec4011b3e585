using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> that only read.</summary>
internal sealed class StateViews(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    private const int MostNamed = 20;

    private readonly StateBrowser _states = new(context.Store);
    private readonly StateOperations _operations = new(context, token);
    private readonly KeySpelling _keys = new(context, arguments, token);

    public async Task TypesAsync()
    {
        SortedDictionary<string, (long Count, long Bytes)> kinds = new(StringComparer.Ordinal);
        await foreach (PresentState state in _operations.ListAsync(StateWords.FilterOf(arguments, key: null, words: 1)))
        {
            (long count, long sum) = kinds.GetValueOrDefault(state.Address.Kind.Prefix);
            kinds[state.Address.Kind.Prefix] = (count + 1, sum + state.Bytes);
        }
        if (context.Output.Json is { } json)
        {
            json.List("types", kinds, kind => StateWords.Describe(json, StateKind.Parse(kind.Key))
                .Number("count", kind.Value.Count).Number("bytes", kind.Value.Bytes));
            return;
        }
        foreach ((string kind, (long count, long bytes)) in kinds)
            context.Output.Line($"{StateWords.Describe(StateKind.Parse(kind))} count={count} bytes={bytes}");
        context.Output.Line($"({kinds.Count} rows)");
    }

    public async Task ListAsync()
    {
        long limit = arguments.Integer("limit", 1, long.MaxValue, absent: long.MaxValue), count = 0;
        StateFilter filter = StateWords.FilterOf(arguments, key: null, arguments.Count);
        // A grain may have several states, and a state that moves is found twice.
        HashSet<string>? seen = await _states.KindsAsync(filter, token).Skip(1).AnyAsync(token) ? [] : null;
        JsonResult? json = context.Output.Json?.BeginList("grains");
        await foreach ((StateAddress address, _, _) in _operations.ListAsync(filter))
        {
            if (address.OldHash is not null) seen ??= [];
            if (seen?.Add(address.Key) == false) continue;
            byte[]? key = await _keys.FindKeyAsync(address);
            if (json is not null)
                json.BeginItem().Bytes("key", key ?? ProviderKeys.Encode(address.Key)).Flag("shortened", key is null)
                    .End();
            else if (key is not null) context.Output.Key(key);
            else context.Output.Line($"{address.Key} (shortened)");
            await context.Output.FlushIfFullAsync();
            if (++count == limit) break;
        }
        context.Output.EndList($"({count} rows)");
        if (count == 0) await NoteOtherKindsAsync(filter);
    }

    public async Task GetAsync()
    {
        StateFilter filter = StateWords.FilterOf(arguments, await _keys.ReadKeyAsync(changes: false), arguments.Count);
        StoredRecord? record = await _operations.ReadAsync(filter);
        bool hasNote = record is null && await NoteOtherKindsAsync(filter with { Key = null });
        // Scripts rely on (nil), so only a terminal gets the note alone.
        if (hasNote && context.Output is TerminalOutput { Json: null }) return;
        if (context.Output.Json is null && arguments.Has("version")) context.Output.Line($"version={record?.Version.Number ?? 0}");
        Print(context.Output, record?.Version.Number ?? 0, record?.Value);
    }

    /// <param name="stored">Null if the state is cleared or missing.</param>
    public static void Print(ShellOutput output, long version, ReadOnlyMemory<byte>? stored)
    {
        if (output.Json is { } json)
        {
            json.Number("version", version);
            if (stored is { } state && JsonText.IsJson(state.Span)) json.Flag("found", true).Nested("state", state.Span);
            else json.Found(stored);
            return;
        }
        if (stored is not { } value) output.Nil();
        else if (!JsonText.IsJson(value.Span)) output.Line($"(binary, {value.Length} bytes)");
        else
            foreach (string line in Encoding.UTF8.GetString(value.Span).Split('\n'))
                output.Text(line.TrimEnd('\r').Replace('\t', ' '));
    }

    /// <summary>Keeps a misspelled name from looking like a type without states.</summary>
    /// <returns>False if such states are stored, so that there is no note.</returns>
    private async Task<bool> NoteOtherKindsAsync(StateFilter filter)
    {
        StateKind[] kinds = await _states.KindsAsync(new StateFilter(), token).ToArrayAsync(token);
        if (Array.Exists(kinds, filter.Takes) || await _states.ListAsync(filter, keysOnly: true, token: token).AnyAsync(token)) return false;
        string[] own = [.. kinds.Where(kind => kind.Type == filter.Type).Select(StateWords.Describe)];
        string[] types = [.. kinds.Select(kind => StateWords.Id(kind.Type)).Distinct()];
        types = [.. Spelling.Likely(arguments[1].Bytes.Span, types).Union(types)];
        await context.Output.FlushAsync();
        await context.Options.Log.WriteLineAsync(own is not []
            ? $"Note: no such state is stored. The type has: {Some(own)}"
            : $"Note: no state of this type is stored.{(types is [] ? "" : $" The stored types are: {Some(types)}")}");
        return true;

        static string Some(string[] names) =>
            string.Join(", ", names.Take(MostNamed)) + (names.Length > MostNamed ? ", ...; see state types" : "");
    }
}
