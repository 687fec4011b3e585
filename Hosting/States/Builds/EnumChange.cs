using System.Collections.Concurrent;
using System.Globalization;

namespace Orleans.Raft.States;

/// <summary>Says what becomes of an enum's stored numbers in this build. Thread-safe.</summary>
internal sealed class EnumChange(Type type, TypeRow stored)
{
    /// <summary>Flags can have any number of values.</summary>
    private const int MaxCached = 4096;

    private readonly string _name = Finding.NameOf($"{type}");
    private readonly bool _isFlags = type.IsDefined(typeof(FlagsAttribute), inherit: false);
    private readonly Member[] _now = Parse(TypeRow.OfEnum(type).Present), _before = Parse(stored.Present),
        _earlier = Parse(stored.Former);
    private readonly ConcurrentDictionary<Int128, (Finding[], bool)> _judged = [];
    private int _cached;

    /// <summary>Compares an enum with the members that a history has.</summary>
    public static EnumChange Of(Type type, TypeHistory history) => new(type,
        new TypeRow("", IsEnum: true, [.. history.Stored.Select(past => (past.Member.Name, past.Member.Id))], []));

    /// <returns>The findings, and whether an even earlier build used the number for another member.</returns>
    public (Finding[] Found, bool IsAmbiguous) Judge(Int128 number)
    {
        if (_judged.TryGetValue(number, out (Finding[], bool) known)) return known;
        known = ([.. Within(_before, number).GroupBy(member => member.Number, member => member.Name)
            .Select(names => Judge(names.Key, [.. names])).OfType<Finding>()], Within(_earlier, number).Any(HasMoved));
        if (Interlocked.Increment(ref _cached) <= MaxCached) _judged[number] = known;
        return known;
    }

    /// <summary>Judges each number that an earlier build had, whether a state has it or not.</summary>
    public IEnumerable<Finding> JudgeAll() => _before.SelectMany(member => Judge(member.Number).Found).Distinct();

    /// <summary>Whether a name of this build had another number, and so is no new name of a renamed member.</summary>
    public bool HadOtherNumber(string name) => _before.Any(old => old.Name == name && HasMoved(old));

    private static Member[] Parse((string Name, string Value)[] pairs) => Array.ConvertAll(pairs, pair =>
        Int128.TryParse(pair.Value, CultureInfo.InvariantCulture, out Int128 number) ? new Member(pair.Name, number)
            : throw new InvalidDataException($"The backup has no number for the enum's member '{pair.Name}'."));

    private bool HasMoved(Member old) => _now.Any(now => now.Name == old.Name && now.Number != old.Number);

    /// <summary>The members that a number stands for. A combination of flags, such as All, stands for its parts.
    /// </summary>
    private Member[] Within(Member[] members, Int128 number)
    {
        if (!_isFlags || number == 0) return Array.FindAll(members, member => member.Number == number);
        Member[] set =
            Array.FindAll(members, member => member.Number != 0 && (number & member.Number) == member.Number);
        Int128 single = set.Where(IsOneFlag).Aggregate(Int128.Zero, (all, member) => all | member.Number);
        return Array.FindAll(set, member => IsOneFlag(member) || (member.Number > 0 && (member.Number & ~single) != 0));

        // The highest flag of a signed enum is negative.
        static bool IsOneFlag(Member member) => member.Number != -1 && Int128.IsPow2(Int128.Abs(member.Number));
    }

    /// <param name="names">The names that the number had.</param>
    private Finding? Judge(Int128 number, string[] names)
    {
        string[] present = [.. _now.Where(member => member.Number == number).Select(member => member.Name)];
        if (present.Intersect(names).Any()) return null;
        string? moved = Array.Find(names, name => HasMoved(new(name, number)));
        string name = $"{_name}.{moved ?? names[0]}";
        if (present is [])
        {
            return moved is null ? new(FindingKind.Lost, name, "the enum no longer has it")
                : new(FindingKind.Changed, name, "no member has its former number");
        }
        return moved is null && !present.Any(HadOtherNumber) ? new(FindingKind.Renamed, name, present[0])
            : new(FindingKind.Changed, name, $"it reads as {present[0]}");
    }

    private readonly record struct Member(string Name, Int128 Number);
}
