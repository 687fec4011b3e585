using System.Globalization;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Compares a stored state's JSON with what this build writes after reading it.</summary>
/// <remarks>It shares no logic with the reader, whose mistakes it must find. So it knows a renamed member by its value,
/// and never by an id.</remarks>
internal sealed class TreeComparison(MemberFacts classes, HashSet<DateTimeOffset>? shifted)
{
    /// <summary>Bounds the search for an item's successor in a collection without order.</summary>
    private const int MaxCandidates = 64;

    private readonly HashSet<(TreeNode, TreeNode)> _seen = [];
    private readonly List<(TreeNode, TreeNode)> _seenInOrder = [];
    private readonly List<Finding> _found = [];

    /// <summary>Counts the binary values that differ. They may, once their class has another member.</summary>
    private int _uncompared;

    /// <param name="shifted">Gets the local times whose offset differs, for <see cref="MeaningCheck"/>.</param>
    /// <returns>False if the state, or a part of it that differs, is no JSON.</returns>
    public static bool TryCompare(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> written,
        Type declared, MemberFacts classes, List<Finding> found, HashSet<DateTimeOffset>? shifted = null)
    {
        if (stored.Span.SequenceEqual(written.Span)) return true;
        TreeComparison? done = LargeStack.IfNeeded(() =>
        {
            if ((TreeNode.Parse(stored), TreeNode.Parse(written)) is not ({ } old, { } now)) return null;
            var comparison = new TreeComparison(classes, shifted);
            comparison.Compare(old, now, declared, new(classes.Of(null, declared).Name, null));
            return comparison;
        });
        found.AddRange(done?._found ?? []);
        return done is { _uncompared: 0 };
    }

    private static bool IsDefault(TreeNode node) => node.Kind is NodeKind.Null or NodeKind.Zero or NodeKind.Default;

    private static bool IsZero(TreeNode node) => node.Kind is NodeKind.Zero or NodeKind.Default || node.Kind switch
    {
        NodeKind.Number => DigitsOf(node.Text) == default,
        // A struct that is zero is written out once its member is nullable.
        NodeKind.Object => node.Type is not null
            && node.Parts.TrueForAll(part => part.Name.StartsWith('$') || IsDefault(part.Value) || IsZero(part.Value)),
        _ => node.Text is "false" or "\0" or "00:00:00" or "00000000-0000-0000-0000-000000000000" or "0001-01-01"
            || node.Text.StartsWith("0001-01-01T00:00:00", StringComparison.Ordinal),
    };

    private static bool HaveSameValue(TreeNode old, TreeNode now) => (old.Kind, now.Kind) switch
    {
        (NodeKind.Default, NodeKind.Null) => true,
        (NodeKind.Null, _) or (_, NodeKind.Null) => old.Kind == now.Kind,
        _ when IsDefault(old) || IsDefault(now) => IsZero(old) && IsZero(now),
        _ when old.Kind != now.Kind => false,
        (NodeKind.Number, _) => old.Text == now.Text || DigitsOf(old.Text) == DigitsOf(now.Text),
        _ => old.Text == now.Text,
    };

    private static DateTimeOffset? TimeOf(TreeNode node) => DateTimeOffset.TryParseExact(node.Text,
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture, default, out DateTimeOffset time) ? time
            : null;

    /// <summary>The same for 5, 5.0 and 0.5E1, however many digits a number has.</summary>
    private static (bool IsNegative, string Digits, double Exponent) DigitsOf(string number)
    {
        string[] parts = number.TrimStart('-').Split('E', 'e'), sides = parts[0].Split('.');
        string digits = string.Concat(sides).TrimStart('0');
        return digits == "" ? default
            : (number[0] == '-', digits.TrimEnd('0'), digits.Length - (sides.ElementAtOrDefault(1)?.Length ?? 0)
            + (parts is [_, var power] ? double.Parse(power, CultureInfo.InvariantCulture) : 0));
    }

    /// <summary>The members by their names, also those that are only listed as defaults.</summary>
    private static Dictionary<string, TreeNode> MembersOf(TreeNode owner)
    {
        Dictionary<string, TreeNode> members = [];
        foreach ((string name, TreeNode value) in owner.Parts)
        {
            if (!name.StartsWith('$')) members[name] = value.Target;
            if (name != "$defaults") continue;
            TreeNode listed = value.Text.Contains("$null", StringComparison.Ordinal) ? TreeNode.Zero : TreeNode.Default;
            foreach (string member in value.Text.Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (member == "$null") listed = TreeNode.Null;
                else members.TryAdd(member, listed);
            }
        }
        return members;
    }

    /// <summary>Stands for the values inside a node, whatever their names and order.</summary>
    private static int HashOf(TreeNode node, int depth = 0) =>
        node.Target is var own && own.Kind is not (NodeKind.List or NodeKind.Object)
        ? own.Text.GetHashCode(StringComparison.Ordinal)
        : depth > 2 ? 0 : own.Parts.Where(part => !part.Name.StartsWith('$'))
        .Aggregate(0, (sum, part) => sum + HashOf(part.Value, depth + 1));

    private void Compare(TreeNode old, TreeNode now, Type? declared, Place place)
    {
        LargeStack.EnsureRoom();
        (old, now) = (old.Target, now.Target);
        if (old.Kind != now.Kind || old.Kind is not (NodeKind.List or NodeKind.Object))
        {
            bool isSame = HaveSameValue(old, now) || IsSameLocalTime(old, now, declared);
            if (!isSame && (old.Kind == NodeKind.Binary || now.Kind == NodeKind.Binary) && !IsDefault(old)
                && !IsDefault(now)) _uncompared++;
            else if (!isSame)
                Report(IsDefault(now) && !IsDefault(old) ? FindingKind.Lost : FindingKind.Changed, place, old, now);
            else if (old.Exact is not null && old.Exact != now.Exact && (declared ?? typeof(object)) == typeof(object))
                Report(FindingKind.Changed, place, old, now, "its type");
            return;
        }
        if (!_seen.Add((old, now))) return;
        _seenInOrder.Add((old, now));
        ClassFacts facts = classes.Of(now.Type, declared);
        // The binary copy of an application's class changes with its members.
        if (old.Exact is not null && old.Exact != now.Exact && !MemberIds.IsOwn(facts.Type))
        {
            if (now.Exact is null) Report(FindingKind.Changed, place, old, now, "what $exact keeps of it");
            else _uncompared++;
        }
        if (old.Kind == NodeKind.List) CompareItems(old, now, facts, place);
        else if (facts.Contract is JsonObjectContract owner) CompareMembers(old, MembersOf(now), facts, owner);
        else CompareEntries(old, now, facts.Contract as JsonDictionaryContract, place);
    }

    /// <summary>A local time is written with the offset of the machine. A DateTimeOffset must keep its own.</summary>
    private bool IsSameLocalTime(TreeNode old, TreeNode now, Type? declared)
    {
        if (declared == typeof(DateTimeOffset) || declared == typeof(DateTimeOffset?) || declared == typeof(string)
            || TimeOf(old) is not { } before || TimeOf(now) is not { } after || before != after
            || after.Offset != TimeZoneInfo.Local.GetUtcOffset(after)) return false;
        shifted?.Add(after);
        return true;
    }

    private void CompareItems(TreeNode old, TreeNode now, ClassFacts facts, Place place)
    {
        Type? item = (facts.Contract as JsonArrayContract)?.CollectionItemType;
        if (old.Parts.Count != now.Parts.Count)
        {
            Report(now.Parts.Count < old.Parts.Count ? FindingKind.Lost : FindingKind.Changed, place, old, now);
            return;
        }
        List<TreeNode> olds = old.Parts.ConvertAll(part => part.Value), nows = now.Parts.ConvertAll(part => part.Value);
        // A list that has become a set must not lose its order unnoticed.
        bool isUnordered = facts.IsUnordered && !classes.Of(old.Type, null).IsOrdered;
        if (isUnordered && olds.Count > 1) (olds, nows) = WithoutEqual(olds, nows, item, place);
        for (int i = 0; i < olds.Count; i++)
        {
            int other = !isUnordered ? -1
                : nows.FindIndex(i, Math.Min(MaxCandidates, nows.Count - i), candidate =>
                    TryMatch(olds[i], candidate, item, place));
            if (other >= 0) (nows[i], nows[other]) = (nows[other], nows[i]);
            else Compare(olds[i], nows[i], item, place);
        }
    }

    /// <summary>Takes out the items that their hash leads to, and leaves the others in their order.</summary>
    private (List<TreeNode>, List<TreeNode>) WithoutEqual(
        List<TreeNode> olds, List<TreeNode> nows, Type? item, Place place)
    {
        (ILookup<int, TreeNode> byHash, HashSet<TreeNode> taken) = (nows.ToLookup(node => HashOf(node)), []);
        List<TreeNode> left =
            olds.FindAll(old => byHash[HashOf(old)].Where(now => !taken.Contains(now)).Take(MaxCandidates)
            .FirstOrDefault(now => TryMatch(old, now, item, place)) is not { } same || !taken.Add(same));
        return (left, nows.FindAll(now => !taken.Contains(now)));
    }

    /// <summary>A key is a stored value, so a finding names the member that holds the dictionary.</summary>
    private void CompareEntries(TreeNode old, TreeNode now, JsonDictionaryContract? contract, Place place)
    {
        // Different keys may have the same name, such as 1 and "1".
        Dictionary<string, Queue<TreeNode>> nows = now.Parts.GroupBy(part => part.Name, part => part.Value)
            .ToDictionary(values => values.Key, values => new Queue<TreeNode>(values));
        List<(string Name, TreeNode Value)> added =
            [.. now.Parts.ExceptBy(old.Parts.Select(part => part.Name), part => part.Name)];
        foreach ((string key, TreeNode value) in old.Parts)
        {
            if (nows.GetValueOrDefault(key) is { Count: > 0 } same)
                Compare(value, same.Dequeue(), contract?.DictionaryValueType, place);
            else if (contract?.DictionaryKeyType is { IsEnum: true } kind
                && added.FindIndex(other =>
                    TryMatch(value, other.Value, contract.DictionaryValueType, place)) is >= 0 and int renamed)
            {
                _found.Add(DescribeKey(kind, key, added[renamed].Name, place));
                added.RemoveAt(renamed);
            }
            else _found.Add(new(FindingKind.Lost, $"{place}", Values: $"the key \"{key}\" is gone"));
        }
        if (contract is not null && now.Parts.Count > old.Parts.Count)
            Report(FindingKind.Changed, place, old, now, "it gets keys");
    }

    /// <summary>A key whose name the enum no longer has follows its number, even to a member that had another.
    /// </summary>
    private Finding DescribeKey(Type kind, string old, string now, Place place)
    {
        // The keys may have been strings, which are stored values.
        if (!classes.Of(null, kind).Knows(old) || !Enum.IsDefined(kind, now))
            return new(FindingKind.Renamed, $"{place}", "a dictionary with other keys", $"\"{old}\" becomes \"{now}\"");
        string name = $"{Finding.NameOf($"{kind}")}.{old}";
        return classes.Meanings.ChangeOf(kind)?.HadOtherNumber(now) == true
            ? new(FindingKind.Changed, name, $"it reads as {now}")
            : new(FindingKind.Renamed, name, now);
    }

    private void CompareMembers(
        TreeNode stored, Dictionary<string, TreeNode> nows, ClassFacts facts, JsonObjectContract owner)
    {
        Dictionary<string, TreeNode> olds = MembersOf(stored);
        // A dictionary may have become a class, even one of the same name. But it has no list of defaults.
        bool hadMembers = owner.ExtensionDataSetter is null && stored.Parts.Exists(part => part.Name == "$defaults");
        List<string> added = [.. nows.Keys.Where(name => !olds.ContainsKey(name) && !facts.OnlyShown.Contains(name))];
        foreach ((string name, TreeNode old) in olds)
        {
            string? key = hadMembers || facts.Knows(name) ? null : name.TrimStart('#');
            var place = new Place(facts.Name, key is null ? name : null);
            bool isShown = facts.OnlyShown.Contains(name);
            if (isShown && !facts.HadIds.Contains(name)) continue;
            if (!isShown && nows.TryGetValue(name, out TreeNode? same)) Compare(old, same, TypeOf(name), place);
            else if (old.Kind == NodeKind.Null) continue;
            else if (added.Find(other => TryMatch(old, nows[other], TypeOf(other), place)) is { } successor)
            {
                added.Remove(successor);
                // Any zero looks like any other.
                if (!IsDefault(old)) _found.Add(new(FindingKind.Renamed, $"{place}", NameOf(successor)) { Key = key });
            }
            // A private field may have become the property that showed it, or the other way round.
            else if (nows.Keys.Any(other => other != name && Plain(other) == Plain(name)
                && TryMatch(old, nows[other], TypeOf(other), place))) continue;
            else if (isShown && nows.TryGetValue(name, out TreeNode? shown)) Compare(old, shown, TypeOf(name), place);
            // A member without a setter is left out while it has its default.
            else if (!IsDefault(old)
                || owner.Properties.GetProperty(name, StringComparison.Ordinal) is not { Ignored: false })
            {
                _found.Add(new(FindingKind.Lost, $"{place}", Values: $"{old} is gone",
                    Detail: facts.HadIds.Count > 0 && !facts.HadIds.Contains(name)
                        ? "it had no [Id], so it may have been a computed getter" : null)
                {
                    Key = key,
                });
            }
        }

        Type? TypeOf(string name) => owner.Properties.GetProperty(name, StringComparison.Ordinal)?.PropertyType;

        // Extension data has any names.
        string NameOf(string name) => facts.Knows(name) ? name.TrimStart('#') : "a key";

        static string Plain(string name) => name.TrimStart('#', '_').ToUpperInvariant();
    }

    /// <summary>Compares two values, and leaves no trace if they differ.</summary>
    private bool TryMatch(TreeNode old, TreeNode now, Type? declared, Place place)
    {
        (int found, int seen, int uncompared) = (_found.Count, _seenInOrder.Count, _uncompared);
        Compare(old, now, declared, place);
        if (_uncompared == uncompared && _found.Skip(found).All(finding => finding.Kind == FindingKind.Renamed))
            return true;
        _found.RemoveRange(found, _found.Count - found);
        _seen.ExceptWith(_seenInOrder.Skip(seen));
        _seenInOrder.RemoveRange(seen, _seenInOrder.Count - seen);
        _uncompared = uncompared;
        return false;
    }

    private void Report(FindingKind kind, Place place, TreeNode old, TreeNode now, string? detail = null) =>
        _found.Add(new(kind, $"{place}", detail, $"{old} becomes {now}"));

    /// <summary>The innermost member that holds a value.</summary>
    private readonly record struct Place(string Class, string? Member)
    {
        public override string ToString() => Member is null ? Class : $"{Class}.{Member.TrimStart('#')}";
    }
}
