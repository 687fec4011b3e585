using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>Reads and prints grains' keys as they are stored or, with an option, as the application writes them.</summary>
internal sealed class KeySpelling(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    public const string Option = "app-keys";
    public const string StoredOption = "stored-keys";

    private readonly Dictionary<string, GrainKeyKind> _kinds = [];

    /// <summary>The stored key of the grain that <c>VERB TYPE KEY</c> names.</summary>
    /// <param name="changes">Whether the command will change the grain's data.</param>
    public async Task<byte[]> ReadKeyAsync(bool changes)
    {
        byte[] key = arguments[2].Bytes.ToArray();
        if (arguments.Has(Option) && arguments.Has(StoredOption))
            throw new ShellException("BadOption", $"give only one of --{Option} and --{StoredOption}");
        if (arguments.Has(Option)) return AppKeys.ToStored(await KindOfAsync(arguments[1].Bytes.ToArray()), key);
        if (!arguments.Has(StoredOption))
            await new StoredKeyCheck(context, arguments, typeAt: 1, token).RunAsync(changes, Option);
        return key;
    }

    /// <summary>The key to print; null if only its shortened form is stored.</summary>
    public async Task<byte[]?> FindKeyAsync(StateAddress state)
    {
        (byte[]? type, byte[]? key) = await new StateBrowser(context.Store).FindIdAsync(state, token);
        if (key is null || !arguments.Has(Option)) return key;
        // Printed among the others, such a key would be taken for another grain's.
        return AppKeys.FromStored(await KindOfAsync(type ?? ProviderKeys.Encode(state.Kind.Type)), key)
            ?? throw new ShellException("Refused", $"the stored key {Fields.Of(key)} is not of the kind that its grain "
                + $"class declares; leave out --{Option}, or clear that state with state del if no grain uses it");
    }

    private async Task<GrainKeyKind> KindOfAsync(byte[] type)
    {
        string name = Encoding.Latin1.GetString(type);
        return _kinds.TryGetValue(name, out GrainKeyKind kind)
            ? kind
            : _kinds[name] = await AppKeys.RequireKindAsync(context.States, type, token);
    }
}
