using System.Globalization;
using System.Text;
using Microsoft.Extensions.Configuration;

namespace Orleans.Raft.Silo;

/// <summary>Reads values of the section <see cref="SiloSettings.Section"/> and collects what is wrong with
/// them.</summary>
internal sealed class SettingsReader(IConfigurationSection section)
{
    private readonly List<string> _problems = [];

    public IReadOnlyList<string> Problems => _problems;

    public bool Has(string key) => section[key] is not null;

    public string Text(string key, string otherwise) => section[key] ?? otherwise;

    public bool Flag(string key)
    {
        if (section[key] is not { } text) return false;
        bool known = bool.TryParse(text, out bool value);
        Check(key, known, "true or false");
        return value;
    }

    public int? Number(string key, int? otherwise, int least, int most)
    {
        if (section[key] is not { } text) return otherwise;
        bool valid = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int value)
            && value >= least && value <= most;
        Check(key, valid, $"a number from {least} to {most}");
        return valid ? value : otherwise;
    }

    public Uri? Endpoint(string key)
    {
        if (section[key] is not { } text) return null;
        bool valid = Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https";
        Check(key, valid, "a URL that begins with http:// or https://");
        return uri;
    }

    public IReadOnlyList<Slot>? Slots()
    {
        if (section["Slots"] is not { } path) return null;
        IReadOnlyList<Slot>? slots = SlotFile.Read(path, out string problem);
        Check("Slots", slots is not null, $"a file of slots ({problem})");
        return slots;
    }

    public string? Database()
    {
        const string Name = "Database (--database, or by the environment OrleansRaft__Database)";
        if (ConnectionText.ProblemOf(section["Database"]) is not { } problem) return section["Database"];
        _problems.Add($"{SiloSettings.Section}:{Name} {problem}.");
        return null;
    }

    public List<byte[]>? Keys(string key)
    {
        if (section[key] is not { } text) return null;
        var keys = new List<byte[]>();
        foreach (string word in text.Split(','))
        {
            bool valid = TryUnescape(word, out byte[] bytes) && bytes.Length > 0
                && (keys.Count == 0 || bytes.AsSpan().SequenceCompareTo(keys[^1]) > 0);
            Check(key, valid, $"non-empty keys in ascending order, with \\xHH for a byte ('{word}' is invalid)");
            keys.Add(bytes);
        }
        return keys;
    }

    public void Check(string key, bool valid, string rule)
    {
        string option = SiloSettings.All.First(o => o.Key == key).Option;
        if (!valid) _problems.Add($"{SiloSettings.Section}:{key} ({option}) is '{section[key]}'; it must be {rule}.");
    }

    private static bool TryUnescape(string word, out byte[] bytes)
    {
        using var output = new MemoryStream();
        bytes = [];
        for (int i = 0; i < word.Length; i++)
        {
            if (word[i] != '\\')
            {
                output.Write(
                    Encoding.UTF8.GetBytes(word, i, char.IsHighSurrogate(word[i]) && i + 1 < word.Length ? 2 : 1));
                if (char.IsHighSurrogate(word[i])) i++;
            }
            else if (i + 1 < word.Length && word[i + 1] == '\\')
            {
                output.WriteByte((byte)'\\');
                i++;
            }
            else if (i + 3 < word.Length && word[i + 1] == 'x' && byte.TryParse(word.AsSpan(i + 2, 2),
                NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out byte value))
            {
                output.WriteByte(value);
                i += 3;
            }
            else
            {
                return false;
            }
        }
        bytes = output.ToArray();
        return true;
    }
}
