using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>The value of <c>$type</c> for one type.</summary>
internal sealed partial class TypeName
{
    private readonly Lazy<string?> _refusal;

    public TypeName(Type type, JsonSerializer settings)
    {
        settings.SerializationBinder.BindToName(type, out string? assembly, out string? name);
        string text = assembly is null ? name! : $"{name}, {assembly}";
        if (settings.TypeNameAssemblyFormatHandling == TypeNameAssemblyFormatHandling.Simple)
            text = AssemblyDetails().Replace(text, "");
        (Text, Quoted) = (text, JsonOutput.Quote(text));
        _refusal = new(() => ApplicationCode.FailureOf(() => Bind(text, settings.SerializationBinder))?.Message);
    }

    public string Text { get; }

    public byte[] Quoted { get; }

    /// <summary>Why the binder does not accept the name; null if it does.</summary>
    public string? Refusal => _refusal.Value;

    /// <returns>Null if the binder does not accept the name.</returns>
    public static Type? TryBind(string text, JsonSerializer settings) =>
        ApplicationCode.ResultOf(() => Bind(text, settings.SerializationBinder));

    public static Type Bind(string text, ISerializationBinder binder)
    {
        int comma = text.IndexOf(',', text.LastIndexOf(']') + 1);
        return (comma < 0 ? binder.BindToType(null, text) : binder.BindToType(text[(comma + 1)..].Trim(), text[..comma].Trim()))
            ?? throw new JsonSerializationException("The binder does not know its type.");
    }

    public bool Is(ReadOnlySpan<byte> stored) => stored.SequenceEqual(Quoted.AsSpan()[1..^1]);

    [GeneratedRegex(@", (?:Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();
}
