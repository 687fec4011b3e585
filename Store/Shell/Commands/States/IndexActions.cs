using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> for indexes.</summary>
internal sealed class IndexActions(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    public async Task ListAsync()
    {
        List<(string Service, StoredIndex Index)> all = await ReadAllAsync();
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
        foreach ((string service, StoredIndex index) in await FindAsync())
        {
            if (index.Stage != IndexStage.Ready)
                throw new ShellException("Refused", "the index is not built; see state indexes");
            byte[]? after = null;
            do
            {
                IndexCheck part =
                    (context.States is { } silos ? await silos.CheckAsync(service, index.Id, after, token) : null)
                    ?? throw new ShellException("Refused", "this needs a running silo that has the index");
                foreach (string problem in part.Problems)
                {
                    if (json is not null) json.Item(problem);
                    else context.Output.Text(problem);
                }
                await context.Output.FlushIfFullAsync();
                (rows, problems, after) = (rows + part.Rows, problems + part.Problems.Length, part.Next);
            }
            while (after is not null);
        }
        json?.End().Number("rows", rows);
        if (problems > 0)
            throw new ShellException("Refused", $"{problems} of {rows} states and entries differ; rebuild the index");
        if (json is not null) context.Output.Ok();
        else context.Output.Line($"OK ({rows} states and entries)");
    }

    public Task RebuildAsync() => ChangeAsync((catalog, shape) => catalog.Rebuild(shape));

    public Task DropAsync() => ChangeAsync((catalog, shape) =>
        catalog.Indexes.Where(index => index.Shape == shape).Aggregate(catalog, (rest, index) => rest.Drop(index)));

    /// <summary>A name has two indexes if silos disagree on whether it is unique.</summary>
    public async Task<List<(string Service, StoredIndex Index)>> FindAsync()
    {
        string name = arguments[1].ToText("the index");
        string? type = arguments.Count > 2 ? arguments[2].ToText("the class") : null;
        List<(string Service, StoredIndex Index)> found = (await ReadAllAsync())
            .FindAll(one => one.Index.Shape.Name == name && (type ?? one.Index.Shape.Class) == one.Index.Shape.Class);
        return found.DistinctBy(one => (one.Service, one.Index.Shape.Class)).Count() == 1
            ? [.. found.GroupBy(one => one.Index.Shape).Select(same => same.Last())]
            : throw new ShellException("BadArgument", found.Count == 0
                ? $"there is no such index{(type is null ? "" : $" of the class '{type}'")}; state indexes lists them"
                : "several indexes have this name; name the CLASS or --service");
    }

    private async Task ChangeAsync(Func<IndexCatalog, IndexShape, IndexCatalog> change)
    {
        foreach ((string service, StoredIndex found) in await FindAsync())
        {
            context.Audited = new($"state {arguments[0].ToText("the verb")}",
                $"service={StateWords.Name(service)} class={Fields.Of(found.Shape.Class)} "
                + $"index={Fields.Of(found.Shape.Name)}");
            var row = new IndexCatalogRow(context.Store, service);
            await row.ChangeAsync(catalog => change(catalog, found.Shape), token);
            await row.KeepUpAsync(token);
        }
        context.Output.Ok();
    }

    private ValueTask<List<(string Service, StoredIndex Index)>> ReadAllAsync() =>
        IndexCatalogRow.ListAsync(context.Store, token)
            .Where(one => (StateWords.NameOf(arguments.Option("service")) ?? one.Service) == one.Service)
            .ToListAsync(token);
}
