using System.Text.RegularExpressions;
using Newtonsoft.Json;

namespace Orleans.Raft.Server;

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
        _refusal = new(() => Bind(text, settings, out string? refusal) is null ? refusal : null);
    }

    public string Text { get; }

    public byte[] Quoted { get; }

    /// <summary>Why the binder does not accept the name; null if it does.</summary>
    public string? Refusal => _refusal.Value;

    /// <returns>Null if the binder does not accept the name.</returns>
    public static Type? Bind(string text, JsonSerializer settings, out string? refusal)
    {
        int comma = text.IndexOf(',', text.LastIndexOf(']') + 1);
        try
        {
            refusal = "The binder does not know its type.";
            return comma < 0
                ? settings.SerializationBinder.BindToType(null, text)
                : settings.SerializationBinder.BindToType(text[(comma + 1)..].Trim(), text[..comma].Trim());
        }
#pragma warning disable CA1031 // An application's binder may throw anything.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            refusal = failure.Message;
            return null;
        }
    }

    public bool Is(ReadOnlySpan<byte> stored) => stored.SequenceEqual(Quoted.AsSpan()[1..^1]);

    [GeneratedRegex(@", (?:Version|Culture|PublicKeyToken)=[^,\]]*")]
    private static partial Regex AssemblyDetails();
}
