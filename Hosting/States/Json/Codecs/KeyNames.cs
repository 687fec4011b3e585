using System.Collections.Concurrent;
using System.Globalization;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>What becomes of a dictionary's key that is stored as a name, from best to worst.</summary>
internal enum KeyFate
{
    Kept,
    Changed,
    Unreadable,
}

/// <summary>Converts between a dictionary's keys and names, as Json.NET does. Thread-safe.</summary>
internal sealed class KeyNames<TKey> where TKey : notnull
{
    private const int MostCached = 256;

    private readonly JsonSerializer _plain = JsonSerializer.Create(
        new JsonSerializerSettings { MetadataPropertyHandling = MetadataPropertyHandling.Ignore });

    private readonly ConcurrentDictionary<TKey, string> _enumNames = new();
    private readonly ConcurrentDictionary<string, TKey> _enumKeys = new();
    private int _cached;

    public static bool TakesAnyName => typeof(TKey).IsAssignableFrom(typeof(string));

    /// <param name="resolve">The application's naming strategy.</param>
    public KeyFate Name(TKey key, Func<string, string>? resolve, out string name)
    {
        bool isSimple = key is string or int or long or Guid && key.GetType() == typeof(TKey);
        string own = isSimple ? Convert.ToString(key, CultureInfo.InvariantCulture)! : NameOf(key);
        name = resolve?.Invoke(own) ?? own;
        if (isSimple && name == own) return KeyFate.Kept;
        try
        {
            return Parse(name) is var read && key.Equals(read)
                && (key is not DateTime time || time.Kind == ((DateTime)(object)read).Kind)
                ? KeyFate.Kept
                : KeyFate.Changed;
        }
        catch (JsonException)
        {
            return KeyFate.Unreadable;
        }
    }

    /// <exception cref="JsonException">The name is not that of a key.</exception>
    public TKey Parse(string name)
    {
        if (name is TKey same) return same;
        if (typeof(TKey) == typeof(int) && IsPlain(name)
            && int.TryParse(name, CultureInfo.InvariantCulture, out int small)) return (TKey)(object)small;
        if (typeof(TKey) == typeof(long) && IsPlain(name)
            && long.TryParse(name, CultureInfo.InvariantCulture, out long large)) return (TKey)(object)large;
        if (typeof(TKey) == typeof(Guid) && Guid.TryParse(name, out Guid id)) return (TKey)(object)id;
        if (_enumKeys.TryGetValue(name, out TKey? key)) return key;
        if (!LossyNumbers.KeyFits(name, typeof(TKey))) throw new LossyNumberException(name, typeof(TKey));
        using var reader = new JsonTextReader(new StringReader($"{{{JsonConvert.ToString(name)}:0}}"));
        key = _plain.Deserialize<Dictionary<TKey, int>>(reader)!.Keys.First();
        if (MayCache()) _enumKeys[name] = key;
        return key;
    }

    /// <summary>False if a whole number would lose some of the name, such as leading zeros.</summary>
    private static bool IsPlain(string name) =>
        name is "0" or [>= '1' and <= '9', ..] or ['-', >= '1' and <= '9', ..] && char.IsAsciiDigit(name[^1]);

    private string NameOf(TKey key)
    {
        if (key is string text) return text;
        if (typeof(TKey).IsEnum && _enumNames.TryGetValue(key, out string? name)) return name;
        using var json = new StringWriter(CultureInfo.InvariantCulture);
        _plain.Serialize(json, new Dictionary<TKey, int> { [key] = 0 });
        using var reader = new JsonTextReader(new StringReader(json.ToString()));
        reader.Read();
        reader.Read();
        name = (string)reader.Value!;
        if (MayCache()) _enumNames[key] = name;
        return name;
    }

    private bool MayCache() => typeof(TKey).IsEnum && _cached < MostCached && Interlocked.Increment(ref _cached) > 0;
}
