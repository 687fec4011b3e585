using System.Globalization;
using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>A stored object.</summary>
/// <param name="Unit">Such as "state", "event" or "call".</param>
/// <param name="Type">The grain's type, as a part of a key. So is <paramref name="Key"/>.</param>
internal readonly record struct Subject(string Unit, string Type, string Key)
{
    /// <summary>A part stays escaped if it is no printable text.</summary>
    public static string TextOf(string part) =>
        ProviderKeys.BytesOf(part) is { } bytes && Encoding.UTF8.GetString(bytes) is var text
            && !text.Any(char.IsControl) ? text : part;

    public override string ToString() => $"{TextOf(Type)}/{TextOf(Key)}";
}

/// <summary>Counts the findings of a rehearsal, and prints its report.</summary>
internal sealed class Findings(RehearsalSettings settings)
{
    private const int MaxExamples = 3, MaxValueLength = 300;

    /// <summary>Stored names may be without number, for example after a dictionary has become a class.</summary>
    private const int MaxLines = 1000;

    private const string HiddenKey = ".?";

    private readonly Dictionary<(FindingKind Kind, string Name, string? Detail, string Unit), Line> _lines = [];
    private readonly SortedDictionary<(string Remark, string Unit), long> _counts = [];
    private readonly Dictionary<string, long> _checked = new() { ["state"] = 0, ["event"] = 0, ["snapshot"] = 0 };

    /// <summary>What would make a silo refuse to start, whether states are affected or not.</summary>
    public TypeChange[] Changes { get; set; } = [];

    public static string Number(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Counts one object, and each of its findings once.</summary>
    public void Add(Subject subject, List<Finding> found)
    {
        _checked[subject.Unit] = _checked.GetValueOrDefault(subject.Unit) + 1;
        if (found is []) return;
        foreach (Finding finding in found.Select(WithKey).DistinctBy(one => (one.Kind, one.Name, one.Detail)))
            Note(subject, finding);
    }

    public void Note(Subject subject, Finding finding)
    {
        var key = (finding.Kind, finding.Name, finding.Detail, subject.Unit);
        if (_lines.Count >= MaxLines && !_lines.ContainsKey(key))
        {
            if (IsAccepted(finding.Name)) return;
            key = (finding.Kind, "further names", null, subject.Unit);
        }
        if (!_lines.TryGetValue(key, out Line? line)) _lines[key] = line = new();
        line.Count++;
        if (line.Examples.Count == MaxExamples || line.Examples.Exists(one => one.Grain == subject)) return;
        line.Examples.Add((subject, settings.ShowsValues ? finding.Values : null));
    }

    /// <summary>Counts an object that is not checked in full.</summary>
    public void Count(string unit, string remark) =>
        _counts[(remark, unit)] = _counts.GetValueOrDefault((remark, unit)) + 1;

    public void CountUnknownKey() => Count("row", "with an unknown form of key, not checked");

    /// <param name="acceptedChanges">The setting that lets a silo start with <see cref="Changes"/>.</param>
    /// <returns>Whether the build has passed.</returns>
    /// <exception cref="InvalidOperationException">Nothing was checked, and nothing was found.</exception>
    public bool Print(TextWriter report, string[] acceptedChanges)
    {
        report.WriteLine($"Checked {string.Join(", ", _checked.Select(one => Amount(one.Value, one.Key)))}.");
        foreach (((string remark, string unit), long count) in _counts)
            report.WriteLine($"Note: {Amount(count, unit)} {remark}.");
        report.WriteLine(
            "Not checked: histories, the events of streams, journals, and states that a migration has not copied yet.");
        report.WriteLine("Not checked: what your code or converters make of an unchanged value, such as its unit.");
        int open = PrintChanges(report, acceptedChanges);
        foreach (((FindingKind kind, string name, string? detail, string unit), Line line) in
            _lines.OrderBy(one => one.Key.Name, StringComparer.Ordinal).ThenBy(one => one.Key.Kind))
        {
            string verdict = kind == FindingKind.Renamed ? "renamed " : IsAccepted(name) ? "accepted" : "FINDING ";
            open += verdict == "FINDING " ? 1 : 0;
            report.WriteLine($"{verdict} {name}: {Describe(kind, detail)} in {Amount(line.Count, unit)}, such as "
                + string.Join(", ", line.Examples.Select(one => one.Grain)));
            foreach ((Subject grain, string? values) in line.Examples.Where(one => one.Values is not null))
                report.WriteLine(
                    $"         {grain}: {values![..Math.Min(values!.Length, MaxValueLength)].ReplaceLineEndings(" ")}");
        }
        if (_lines.Keys.Any(key => key.Name.EndsWith(HiddenKey, StringComparison.Ordinal)))
        {
            report.WriteLine($"Note: '{HiddenKey}' stands for stored names that may be keys of a dictionary. They are "
                + "shown with the values, or if you accept them.");
        }
        if (_lines.Keys.Any(key => key.Kind == FindingKind.Renamed))
        {
            report.WriteLine("Note: a new member that reuses an [Id] takes the stored value too, and so is listed as "
                + "renamed. Give such a member a new [Id].");
        }
        foreach (string unused in settings.Accepted.Where(one => !_lines.Keys.Any(key => Means(one, key.Name))))
            report.WriteLine($"Note: '{unused}' is accepted, but no finding has that name.");
        if (open == 0 && _checked.Values.Sum() == 0)
            throw new InvalidOperationException("the backup has no state, event or snapshot that this build can check");
        report.WriteLine(open == 0 ? "Passed." : $"Failed with {Amount(open, "finding")}. Accept intended ones with "
            + $"--OrleansRaft:{RehearsalSettings.AcceptKey}=NAME,NAME"
            + (settings.ShowsValues ? "."
                : $", and see values with --OrleansRaft:{RehearsalSettings.ValuesKey}=true."));
        return open == 0;
    }

    /// <returns>How many are not accepted.</returns>
    private int PrintChanges(TextWriter report, string[] accepted)
    {
        TypeChange[] open = Array.FindAll(Changes, change => !accepted.Contains(change.Acceptance));
        foreach (TypeChange change in Changes)
        {
            report.WriteLine(open.Contains(change)
                ? $"FINDING  {change.Name}: stops a silo's start ({change.Reason})"
                : $"accepted {change.Name}: gets another meaning ({change.Reason})");
        }
        if (open is not [])
        {
            report.WriteLine($"Note: only --{TypeComparison.Setting}={TypeComparison.AcceptanceOf(Changes)} accepts "
                + "the findings that stop a start.");
        }
        return open.Length;
    }

    private static string Amount(long count, string unit) =>
        $"{Number(count)} {(count == 1 ? unit : unit.EndsWith('y') ? $"{unit[..^1]}ies" : $"{unit}s")}";

    private static string Describe(FindingKind kind, string? detail) => kind switch
    {
        FindingKind.Renamed => $"becomes {detail}",
        _ when detail is not null => $"{Describe(kind, null)} ({detail.TrimEnd('.')})",
        FindingKind.Unreadable => "cannot be read",
        FindingKind.Unwritable => "cannot be written",
        FindingKind.Lost => "loses its value",
        FindingKind.Changed => "changes its value",
        FindingKind.Duplicate => "is a unique index, but has the same value",
        FindingKind.RuleFails => "throws",
        FindingKind.Unrunnable => "cannot be run by this build",
        _ => "is read by no grain class of this build",
    };

    /// <summary>The namespace may be left out.</summary>
    private static bool Means(string accepted, string name) => name == accepted
        || (accepted.AsSpan().ContainsAny(".:") && name.EndsWith($".{accepted}", StringComparison.Ordinal));

    private bool IsAccepted(string name) => Array.Exists(settings.Accepted, one => Means(one, name));

    private Finding WithKey(Finding finding) => finding.Key is null ? finding
        : $"{finding.Name}.{finding.Key}" is var name && (settings.ShowsValues || IsAccepted(name))
            ? finding with { Name = name }
            : finding with { Name = finding.Name + HiddenKey };

    private sealed class Line
    {
        public long Count { get; set; }

        public List<(Subject Grain, string? Values)> Examples { get; } = [];
    }
}
