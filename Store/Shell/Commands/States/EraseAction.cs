using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verb of <see cref="StateCommand"/> that erases a grain.</summary>
internal sealed class EraseAction(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    public async Task RunAsync()
    {
        byte[] key = await new KeySpelling(context, arguments, token).ReadKeyAsync(changes: true);
        StateFilter grain = StateWords.FilterOf(arguments, key, arguments.Count);
        grain = grain with { Service = await FindServiceAsync(grain) };
        context.Audited = AuditedAction.OfErasure(grain, "state erase");
        bool hadData = await AskSiloAsync(grain, key)
            ?? await new GrainErasure(context.Store, context.States).RunAsync(grain, token);
        if (context.Output.Json is { } json) json.Flag("ok", true).Flag("found", hadData);
        else context.Output.Line(hadData ? "OK (erased)" : "OK (this grain had nothing to erase)");
    }

    /// <returns>Null if no silo has the grain's class.</returns>
    private async Task<bool?> AskSiloAsync(StateFilter grain, byte[] key)
    {
        if (context.States is not { } silos) return null;
        byte[] type = arguments[1].Bytes.ToArray();
        bool isWhole = grain.Type == ProviderKeys.Part(type) && grain.Key == ProviderKeys.Part(key);
        // Only a silo can tell which states are transactional, and deactivate the grain.
        if (!isWhole) throw new ShellException("BadArgument", "give the grain's whole type and key, not a shortened form");
        return await silos.EraseAsync(grain.Service!, type, key, token);
    }

    private async Task<string> FindServiceAsync(StateFilter grain)
    {
        IAsyncEnumerable<StateKind> places = new CollectionBrowser(context.Store)
            .ListKindsAsync(grain.Service, grain.Type, name: null, token).Select(kind => kind.Place);
        string[] services = await new StateBrowser(context.Store).KindsAsync(grain, token).Concat(places)
            .Select(kind => kind.Service).Distinct().ToArrayAsync(token);
        return services switch
        {
            [var only] => only,
            [] => throw new ShellException(
                "BadArgument", "no grain of this type has a state or a collection; state types lists the types with "
                + "states, and state collections those with collections"),
            _ => throw new ShellException("BadArgument", "several services have this grain type; add --service "
                + string.Join(" or ", services.Select(StateWords.Name))),
        };
    }
}
