using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>Turns the words of a command into parts of keys, and back.</summary>
internal static class StateWords
{
    /// <summary>Reads <c>VERB [TYPE [KEY] [STATE]]</c>.</summary>
    /// <param name="words">How many of the arguments name states.</param>
    /// <param name="key">The stored form of KEY; null for a verb without one.</param>
    public static StateFilter FilterOf(CommandArguments arguments, byte[]? key, int words)
    {
        int name = key is null ? 2 : 3;
        return new StateFilter(NameOf(arguments.Option("service")), NameOf(arguments.Option("provider")),
            words > 1 ? IdOf(arguments[1]) : null, words > name ? NameOf(arguments[name]) : null,
            key is null ? null : ProviderKeys.PartOrSelf(Encoding.Latin1.GetString(key)));
    }

    /// <summary>Reads <c>VERB INDEX [CLASS]</c>.</summary>
    public static IndexFilter IndexOf(CommandArguments arguments) => new(arguments[1].ToText("the index"),
        arguments.Count > 2 ? arguments[2].ToText("the class") : null, NameOf(arguments.Option("service")));

    public static string? NameOf(Word? word) =>
        word is { } name ? PartOf(name, ProviderKeys.Part(name.ToText("a name"))) : null;

    public static string IdOf(Word word) => PartOf(word, ProviderKeys.Part(word.Bytes.Span));

    public static string TextOf(string part) => ProviderKeys.TextOf(part) ?? part;

    public static byte[] IdBytes(string part) => ProviderKeys.BytesOf(part) ?? ProviderKeys.Encode(part);

    public static string Name(string part) => Fields.Of(TextOf(part));

    public static string Id(string part) => ProviderKeys.BytesOf(part) is { } bytes ? Fields.Of(bytes) : part;

    public static string Describe(StateKind kind) =>
        $"type={Id(kind.Type)} state={Name(kind.Name)} provider={Name(kind.Provider)} service={Name(kind.Service)}";

    public static JsonResult Describe(JsonResult json, StateKind kind) => json.Bytes("type", IdBytes(kind.Type))
        .Text("state", TextOf(kind.Name)).Text("provider", TextOf(kind.Provider)).Text("service", TextOf(kind.Service));

    /// <summary>A shortened part is printed as it is stored, so it is also accepted so.</summary>
    private static string PartOf(Word word, string escaped) =>
        Encoding.Latin1.GetString(word.Bytes.Span) is var text && ProviderKeys.IsShortened(text) ? text : escaped;
}
