using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> for indexes.</summary>
internal sealed class IndexActions(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    private readonly IndexOperations _indexes = new(context, token);

    public async Task ListAsync()
    {
        List<(string Service, StoredIndex Index)> all =
            await _indexes.ListAsync(StateWords.NameOf(arguments.Option("service"))).ToListAsync(token);
        if (context.Output.Json is { } json)
        {
            json.List("indexes", all, one => json.Text("index", one.Index.Shape.Name)
                .Text("class", one.Index.Shape.Class).Flag("unique", one.Index.Shape.IsUnique)
                .Text("service", StateWords.TextOf(one.Service))
                .Text("stage", one.Index.Stage.ToString().ToLowerInvariant()).Number("visited", one.Index.Visited)
                .Number("problemCount", one.Index.ProblemCount).Texts("problems", one.Index.Problems));
            return;
        }
        foreach ((string service, StoredIndex index) in all)
        {
            context.Output.Line($"index={Fields.Of(index.Shape.Name)} class={Fields.Of(index.Shape.Class)} "
                + $"unique={(index.Shape.IsUnique ? "yes" : "no")} service={StateWords.Name(service)} "
                + $"stage={index.Stage.ToString().ToLowerInvariant()} visited={index.Visited} "
                + $"problems={index.ProblemCount}");
            foreach (string problem in index.Problems) context.Output.Text($"  {problem}");
        }
        context.Output.Line($"({all.Count} rows)");
    }

    public async Task CheckAsync()
    {
        (long rows, long problems) = (0, 0);
        JsonResult? json = context.Output.Json?.BeginList("problems");
        await foreach (IndexCheck part in _indexes.CheckAsync(StateWords.IndexOf(arguments)))
        {
            foreach (string problem in part.Problems)
            {
                if (json is not null) json.Item(problem);
                else context.Output.Text(problem);
            }
            await context.Output.FlushIfFullAsync();
            (rows, problems) = (rows + part.Rows, problems + part.Problems.Length);
        }
        json?.End().Number("rows", rows);
        if (problems > 0)
            throw new ShellException("Refused", $"{problems} of {rows} states and entries differ; rebuild the index");
        if (json is not null) context.Output.Ok();
        else context.Output.Line($"OK ({rows} states and entries)");
    }

    public async Task RebuildAsync()
    {
        await _indexes.RebuildAsync(StateWords.IndexOf(arguments));
        context.Output.Ok();
    }

    public async Task DropAsync()
    {
        await _indexes.DropAsync(StateWords.IndexOf(arguments));
        context.Output.Ok();
    }
}
