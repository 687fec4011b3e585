using System.Text.Json;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> that have a silo query an index.</summary>
internal sealed class IndexQueryActions(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    private const int PageStates = 1024;

    private readonly KeySpelling _keys = new(context, arguments, token);
    private readonly IndexOperations _indexes = new(context, token);

    public async Task ListAsync()
    {
        long limit = arguments.Integer("limit", 1, long.MaxValue, absent: long.MaxValue), count = 0;
        // A query in reverse order needs its whole limit, to look for states that have moved into it.
        IndexSearch search = ReadSearch((int)Math.Min(limit, arguments.Has("reverse") ? int.MaxValue : PageStates));
        IAsyncEnumerable<StateAddress> states = await _indexes.BeginQueryAsync(StateWords.IndexOf(arguments), search);
        context.Output.Json?.BeginList("states");
        await foreach (StateAddress state in states)
        {
            await ShowAsync(state);
            if (++count == limit) break;
        }
        context.Output.EndList($"({count} rows)");
    }

    public async Task CountAsync()
    {
        long count = await _indexes.CountAsync(StateWords.IndexOf(arguments), ReadSearch(PageStates));
        if (context.Output.Json is { } json) json.Number("count", count);
        else context.Output.Line($"{count}");
    }

    private IndexSearch ReadSearch(int limit) =>
        new(ValueOf("equals"), ValueOf("from"), ValueOf("before"), After: null, limit)
        {
            IsReversed = arguments.Has("reverse"),
        };

    private async Task ShowAsync(StateAddress state)
    {
        byte[]? key = await _keys.FindKeyAsync(state);
        if (context.Output.Json is { } json)
        {
            StateWords.Describe(json.BeginItem().Bytes("key", key ?? ProviderKeys.Encode(state.Key)), state.Kind)
                .Flag("shortened", key is null).End();
        }
        else
        {
            context.Output.Line($"key={(key is null ? state.Key : Fields.Of(key))} {StateWords.Describe(state.Kind)}");
        }
        await context.Output.FlushIfFullAsync();
    }

    private object? ValueOf(string option)
    {
        if (arguments.Option(option) is not { } word) return null;
        string text = word.ToText($"--{option}");
        try
        {
            return JsonIndexValue.ValueOf(JsonElement.Parse(text)) ?? throw new FormatException();
        }
        catch (JsonException) when (text is not ['[' or '{' or '"', ..])
        {
            return text;
        }
        catch (Exception failure) when (failure is JsonException or FormatException or InvalidOperationException)
        {
            throw new ShellException(
                "BadArgument", $"--{option} must be text, a number, a boolean, or a JSON array of these");
        }
    }
}
