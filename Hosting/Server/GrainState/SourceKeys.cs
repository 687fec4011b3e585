using System.Globalization;
using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Makes the keys under which Orleans' own providers look for a state. Several grains can get the same
/// key.</summary>
/// <remarks>Invariant: these mappings never lose a key, because kept rows are found by them.</remarks>
internal static class SourceKeys
{
    public const string AdoNet = "adonet", Redis = "redis", AzureTable = "table", AzureBlob = "blob";

    /// <summary>Stands for any kind of key, in a row of ADO.NET whose hash is not Orleans' default.</summary>
    public const char AnyKind = '?';

    /// <exception cref="InvalidDataException">A newer version has kept rows of this scheme.</exception>
    public static SourceKey[] Of(string scheme, StateRecord state) => scheme switch
    {
        AdoNet => [AdoNetKey.Of(state.Grain).For(AdoNetName(state.Name)),
            (AdoNetKey.Of(state.Grain) with { Kind = AnyKind }).For(AdoNetName(state.Name))],
        Redis => [OfRedis([.. state.Grain.Type.AsSpan(), (byte)'/', .. state.Grain.Key.AsSpan(), (byte)'/',
            .. Encoding.UTF8.GetBytes(state.Name)])],
        AzureTable => [new(AzureTable, $"{ForTable($"{state.Grain}")}/{ForTable(state.Name)}")],
        AzureBlob => [.. BlobNames($"{state.Name}-{state.Grain}.json").Select(name => new SourceKey(AzureBlob, name))],
        _ => throw new InvalidDataException($"A migration has kept rows of the unknown kind '{scheme}'. Upgrade this silo."),
    };

    /// <param name="key">What follows <c>SERVICE/state/</c>.</param>
    public static SourceKey OfRedis(ReadOnlySpan<byte> key) => new(Redis, Encoding.Latin1.GetString(key));

    /// <summary>Orleans replaces the characters that Azure's tables do not allow in a key.</summary>
    public static string ForTable(string text) =>
        text.Replace('/', '_').Replace('\\', '_').Replace('#', '_').Replace('?', '_');

    /// <summary>Azure takes a backslash in a blob's name for a slash.</summary>
    public static string ForBlob(string text) => text.Replace('\\', '/');

    /// <summary>
    /// The names under which a blob may be stored. The name travels as the path of a URL, so .NET resolves its segments
    /// <c>.</c> and <c>..</c>. Azure then drops the dots at the end of each segment, and its emulator does not.
    /// </summary>
    private static IEnumerable<string> BlobNames(string name)
    {
        string sent = ForBlob(string.Join('/', Resolve(name.TrimStart('/'))));
        string trimmed = string.Join('/', Resolve(sent).Select(segment => segment.TrimEnd('.')));
        return new[] { ForBlob(name), sent, trimmed }.Distinct();

        static IEnumerable<string> Resolve(string path)
        {
            Stack<string> segments = [];
            foreach (string segment in path.Split('/'))
            {
                if (segment == "..") segments.TryPop(out _);
                else if (segment != ".") segments.Push(segment);
            }
            return segments.Reverse();
        }
    }

    /// <summary>ADO.NET takes a state's name with a backtick for that of a generic class, and drops its versions.</summary>
    public static string AdoNetName(string name)
    {
        if (!name.Contains('`', StringComparison.Ordinal)) return name;
        var parts = new Queue<string>(name.Split(['[', ']'], StringSplitOptions.RemoveEmptyEntries)
            .Where(part => part.Length > 1 && part[0] != ',')
            .Select(part =>
                part.Split(',') is [var type, var assembly, _, ..] ? $"{type},{assembly}" : part.Split(',')[0]));
        return Join();

        string Join()
        {
            if (!parts.TryDequeue(out string? type)) return "";
            int mark = type.IndexOf('`', StringComparison.Ordinal);
            return mark >= 0 && int.TryParse(type.AsSpan(mark + 1), CultureInfo.InvariantCulture, out int arity)
                && arity > 0
                ? $"{type}[{string.Join(',', Enumerable.Range(0, Math.Min(arity, parts.Count)).Select(_ => $"[{Join()}]"))}]"
                : type;
        }
    }
}

/// <summary>A grain's key in Orleans' ADO.NET storage. A text that looks like a GUID or a number is stored as
/// one.</summary>
/// <param name="Kind"><c>g</c> for a GUID, <c>n</c> for a number, <c>t</c> for a text. Only a row's hash shows it.</param>
internal readonly record struct AdoNetKey(char Kind, long N0, long N1, string? Text)
{
    public Guid Guid => new([.. BitConverter.GetBytes(N0), .. BitConverter.GetBytes(N1)]);

    public static AdoNetKey Of(GrainId grain)
    {
        if (grain.TryGetGuidKey(out Guid guid, out string? text))
            return new('g', BitConverter.ToInt64(guid.ToByteArray(), 0), BitConverter.ToInt64(guid.ToByteArray(), 8), text);
        return grain.TryGetIntegerKey(out long number, out text)
            ? new('n', 0, number, text)
            : new('t', 0, 0, $"{grain.Key}");
    }

    /// <summary>The key of a row.</summary>
    public static AdoNetKey Of(int hash, long n0, long n1, string? text)
    {
        foreach (char kind in n0 != 0 ? "g" : n1 != 0 || text is null ? "gn" : "gnt")
            if (new AdoNetKey(kind, n0, n1, text) is var key && key.Hash() == hash) return key;
        return new(SourceKeys.AnyKind, n0, n1, text);
    }

    public SourceKey For(string storedName) =>
        new(SourceKeys.AdoNet, $"{Kind}{N0:x}.{N1:x}.{(Text is null ? "" : $"{Text.Length:x}:{Text}")}.{storedName}");

    private int Hash()
    {
        byte[] number = Kind switch { 'g' => Guid.ToByteArray(), 'n' => BitConverter.GetBytes(N1), _ => [] };
        byte[] bytes = [.. number, .. Encoding.UTF8.GetBytes(Text ?? "")];
        Array.Reverse(bytes);
        return (int)StableHash.ComputeHash(bytes);
    }
}
