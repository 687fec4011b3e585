using System.Globalization;
using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Keeps a key from the page or the application from being taken silently as another grain's stored key.</summary>
/// <param name="typeAt">The position of TYPE among the arguments. KEY follows it.</param>
internal sealed class StoredKeyCheck(ShellContext context, CommandArguments arguments, int typeAt, CancellationToken token)
{
    private readonly byte[] _type = arguments[typeAt].Bytes.ToArray();
    private readonly byte[] _key = arguments[typeAt + 1].Bytes.ToArray();

    /// <summary>
    /// Says which grain a key names if it has two readings. If either is stored, a change needs a person's yes: the
    /// grain that is meant may be the one that has lost its state.
    /// </summary>
    /// <param name="option">The command's option for the application's spelling, if it has one.</param>
    /// <exception cref="ShellException">The person has not agreed, or there is no terminal.</exception>
    public async Task RunAsync(bool changes, string? option = null)
    {
        string head = Encoding.Latin1.GetString(_key).Split('+')[0];
        bool isInteger = long.TryParse(head, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _);
        if (!isInteger && !Guid.TryParse(head, out _)) return;
        GrainKeyKind kind = isInteger ? GrainKeyKind.Integer : GrainKeyKind.Guid;
        byte[] other = AppKeys.ToStored(kind, _key);
        if (other.AsSpan().SequenceEqual(_key)) return;
        GrainKeyKind? known = await FindKindAsync();
        if (known is null ? !await IsStoredAsync(other) : known != kind) return;

        string? taken = AppKeys.FromStored(kind, _key) is { } spelled ? NameOf(spelled) : null;
        await context.Options.Log.WriteLineAsync($"Note: {(known is null ? "unless this type has string keys, " : "")}"
            + (taken is null ? $"{Fields.Of(_key)} is no grain's stored key." : $"{Fields.Of(_key)} is hexadecimal here, and names the grain {taken}.")
            + $" For {NameOf(_key)}, use the key {Fields.Of(other)}{(known is null || option is null ? "" : $" or add --{option}")}.");
        if (!changes || !(await IsStoredAsync(other) || await IsStoredAsync(_key))) return;
        Func<string, bool> confirm = context.Confirm ?? throw new ShellException("BadArgument",
            $"{Fields.Of(_key)} can name two grains, so nothing was changed; add --{KeySpelling.Option} for "
            + $"{NameOf(_key)}, or --{KeySpelling.StoredOption} for {taken ?? "the key as it is stored"}");
        string question = $"Change {taken ?? "this stored key"}, and not {NameOf(_key)}?";
        if (!await Task.Run(() => confirm(question), token).WaitAsync(token)) throw new ShellException("Canceled", "nothing was changed");
    }

    /// <summary>Refuses a key that is not stored yet, and that Orleans would not give to a grain of this type.</summary>
    public async Task RequirePossibleAsync(string option)
    {
        if (await IsStoredAsync(_key) || await FindKindAsync() is not { } kind || AppKeys.FromStored(kind, _key) is not null) return;
        string form = kind == GrainKeyKind.Integer
            ? "integers in upper-case hexadecimal, without leading zeros"
            : "GUIDs in lower case, without dashes";
        throw new ShellException("BadArgument", $"{Fields.Of(_key)} is no grain's stored key, so nothing was written. "
            + $"This type's keys are {form}; or add --{option}, and write the key as the application does");
    }

    private string NameOf(byte[] key) => $"{Fields.Of(_type)}/{Fields.Of(key)}";

    private async ValueTask<bool> IsStoredAsync(byte[] key)
    {
        string type = StateWords.IdOf(arguments[typeAt]);
        StateFilter grain = StateWords.FilterOf(arguments, key, words: 1) with { Type = type };
        return await new StateBrowser(context.Store).ListAsync(grain, keysOnly: true, token: token).AnyAsync(token)
            || await new CollectionBrowser(context.Store)
                .ListOfGrainAsync(grain.Service, type, grain.Key!, name: null, token).AnyAsync(token);
    }

    private async Task<GrainKeyKind?> FindKindAsync()
    {
        if (context.States is not { } silos) return null;
        try
        {
            return await silos.FindKeyKindAsync(_type, token).WaitAsync(context.Options.StatusTimeout, context.Options.TimeProvider, token);
        }
        catch (Exception failure) when (failure is KeyValueException or TimeoutException)
        {
            // Stored keys must work without a silo that can tell. The note then says that the kind is unknown.
            return null;
        }
    }
}
