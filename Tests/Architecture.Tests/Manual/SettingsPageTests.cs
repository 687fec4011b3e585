using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Compares the settings page with the classes of options.</summary>
/// <remarks>
/// The classes of a silo's configuration share one table, which <c>OptionsDocumentTests</c> also compares with the keys
/// that a silo reads. The options for tuning are described by their XML comments, and the page has only a few of them.
/// Every other class has a table with the class's name above its first column.
/// </remarks>
public sealed partial class SettingsPageTests
{
    private const string Settings = "docs/reference/settings.md";

    private static readonly Page.Table[] Tables = [.. new Page(Settings).Tables];

    /// <summary>The classes of a silo's configuration, each with the prefix of its keys.</summary>
    private static readonly Dictionary<string, string> SiloClasses = new()
    {
        ["OrleansRaftSiloOptions"] = "",
        ["OrleansRaftBackupOptions"] = "Backup:",
        ["OrleansRaftTlsOptions"] = "",
        ["OrleansRaftSiloSecurityOptions"] = "",
    };

    private static readonly INamedTypeSymbol TuningRoot = ProductCode.Compilation
        .GetSymbolsWithName("OrleansRaftOptions", SymbolFilter.Type).OfType<INamedTypeSymbol>().Single();

    private static readonly IPropertySymbol[] Tuning = [.. WithInnerClasses([TuningRoot]).SelectMany(SettingsOf)];

    private static readonly IPropertySymbol[] Others =
    [
        .. WithInnerClasses(ProductCode.Compilation
                .GetSymbolsWithName(name => TopClass().IsMatch(name), SymbolFilter.Type).OfType<INamedTypeSymbol>())
            .SelectMany(SettingsOf).ExceptBy(Tuning.Select(NameOf), NameOf),
    ];

    private static readonly Dictionary<string, double> Units = new()
    {
        [""] = 1,
        ["KiB"] = 1 << 10,
        ["MiB"] = 1 << 20,
        ["GiB"] = 1 << 30,
        ["ms"] = TimeSpan.TicksPerMillisecond,
        ["s"] = TimeSpan.TicksPerSecond,
        ["min"] = TimeSpan.TicksPerMinute,
        ["minutes"] = TimeSpan.TicksPerMinute,
        ["h"] = TimeSpan.TicksPerHour,
        ["day"] = TimeSpan.TicksPerDay,
        ["days"] = TimeSpan.TicksPerDay,
    };

    private static IEnumerable<Page.Table> ClassTables => Tables.Where(table => Page.Quoted(table.Header[0]).Any());

    [Fact]
    public void Every_setting_of_a_silo_is_in_the_one_table() =>
        Assert.Empty(Others.Where(IsOfSilo).Select(ListedNameOf).Except(TableOf("setting").Names));

    [Fact]
    public void Every_other_setting_is_listed_in_the_table_of_its_class() => Page.Table.AssertSame(
        Others.Where(setting => !IsOfSilo(setting)).Select(NameOf),
        ClassTables.SelectMany(table => table.Names.Select(name => $"{ClassOf(table)}.{name}")), Settings);

    [Fact]
    public void Every_default_that_the_code_states_as_a_constant_is_the_listed_one()
    {
        Dictionary<string, string> listed = ClassTables.Where(table => table.Header[1] == "default")
            .SelectMany(table => table.Rows.Select(row => ($"{ClassOf(table)}.{row[0].Trim('`')}", row[1])))
            .Concat(TableOf("setting").Rows.Select(row => (row[0].Trim('`'), row[2]))).ToDictionary();
        AssertDefaults(Others.Where(setting => listed.ContainsKey(ListedNameOf(setting)))
            .Select(setting => (setting, listed[ListedNameOf(setting)])), atLeast: 25);
    }

    [Fact]
    public void Every_listed_option_for_tuning_exists_and_has_the_listed_default() =>
        AssertDefaults(TableOf("member").Rows.Select(row => (FindTuning(row[0].Trim('`')), row[1])), atLeast: 10);

    [Fact]
    public void Every_option_for_tuning_states_its_default_in_its_comment() => AssertDefaults(
        Tuning.Select(setting => (setting, StatedDefault().Match(CommentOf(setting)).Groups[1].Value)), atLeast: 40);

    /// <summary>Compares the defaults that are constants with the texts that state them.</summary>
    private static void AssertDefaults(IEnumerable<(IPropertySymbol Setting, string Text)> stated, int atLeast)
    {
        (string Name, object Value, string Text)[] defaults = [.. stated
            .Where(one => DefaultOf(one.Setting) is not (null or ""))
            .Select(one => (NameOf(one.Setting), DefaultOf(one.Setting)!, one.Text))];
        Assert.True(defaults.Length >= atLeast, $"only {defaults.Length} defaults are found");
        Assert.All(defaults, one => Assert.Equal((one.Name, one.Value), (one.Name, Parse(one.Text))));
    }

    private static Page.Table TableOf(string column) => Tables.Single(table => table.Header[0] == column);

    private static bool IsOfSilo(IPropertySymbol setting) => SiloClasses.ContainsKey(setting.ContainingType.Name);

    private static string ListedNameOf(IPropertySymbol setting) =>
        IsOfSilo(setting) ? SiloClasses[setting.ContainingType.Name] + setting.Name : NameOf(setting);

    /// <param name="path">Names of members, such as <c>Client.Timeout</c>.</param>
    private static IPropertySymbol FindTuning(string path)
    {
        IPropertySymbol? found = null;
        foreach (string name in path.Split('.'))
        {
            found = SettingsOf((INamedTypeSymbol?)found?.Type ?? TuningRoot).SingleOrDefault(one => one.Name == name);
            Assert.True(found is not null, $"{Settings} has `{path}`, but the code does not.");
        }
        return found!;
    }

    private static string CommentOf(IPropertySymbol setting) =>
        LineBreak().Replace(setting.DeclaringSyntaxReferences[0].GetSyntax().GetLeadingTrivia().ToFullString(), " ");

    /// <summary>These classes of options, and the options inside them.</summary>
    private static HashSet<INamedTypeSymbol> WithInnerClasses(IEnumerable<INamedTypeSymbol> classes)
    {
        var found = new HashSet<INamedTypeSymbol>(SymbolEqualityComparer.Default);
        var open = new Queue<INamedTypeSymbol>(classes);
        while (open.TryDequeue(out INamedTypeSymbol? type))
        {
            if (!IsOffered(type) || !found.Add(type)) continue;
            foreach (INamedTypeSymbol inner in SettingsOf(type).Select(setting => setting.Type).OfType<INamedTypeSymbol>())
            {
                if (InnerClass().IsMatch(inner.Name)) open.Enqueue(inner);
            }
        }
        return found;
    }

    private static IEnumerable<IPropertySymbol> SettingsOf(INamedTypeSymbol type) => type.GetMembers()
        .OfType<IPropertySymbol>().Where(member => IsOffered(member) && member.SetMethod is { } set && IsOffered(set));

    private static bool IsOffered(ISymbol symbol) => symbol.DeclaredAccessibility == Accessibility.Public
        && !symbol.GetAttributes().Any(attribute => attribute.AttributeClass?.Name == "EditorBrowsableAttribute");

    private static string NameOf(IPropertySymbol setting) => $"{setting.ContainingType.Name}.{setting.Name}";

    private static string ClassOf(Page.Table table) => table.Header[0].Trim('`');

    /// <returns>A flag, a text, or a number with times in ticks; null if the default is not a constant.</returns>
    private static object? DefaultOf(IPropertySymbol setting) =>
        (setting.DeclaringSyntaxReferences[0].GetSyntax() as PropertyDeclarationSyntax) switch
        {
            { Initializer.Value: InvocationExpressionSyntax { ArgumentList.Arguments: [var amount] } call } =>
                UnitOf($"{call.Expression}") * (Normalize(ProductCode.ValueOf(amount.Expression)) as double?),
            { Initializer.Value: var value } => Normalize(ProductCode.ValueOf(value)),
            _ => setting.Type.SpecialType == SpecialType.System_Boolean ? false : null,
        };

    private static double? UnitOf(string method) => method switch
    {
        "TimeSpan.FromMilliseconds" => Units["ms"],
        "TimeSpan.FromSeconds" => Units["s"],
        "TimeSpan.FromMinutes" => Units["min"],
        "TimeSpan.FromHours" => Units["h"],
        "TimeSpan.FromDays" => Units["days"],
        _ => null,
    };

    private static object? Normalize(object? constant) => constant is int or long or double
        ? Convert.ToDouble(constant, CultureInfo.InvariantCulture)
        : constant;

    private static object Parse(string cell)
    {
        if (bool.TryParse(cell, out bool flag)) return flag;
        return Amount().Match(cell) is { Success: true, Groups: var parts } && Units.TryGetValue(parts[2].Value, out double unit)
            ? double.Parse(parts[1].Value, CultureInfo.InvariantCulture) * unit
            : cell.Trim('`');
    }

    [GeneratedRegex(@"^(OrleansRaft\w*|Embedded)Options$")]
    private static partial Regex TopClass();

    [GeneratedRegex("(Options|Limits)$")]
    private static partial Regex InnerClass();

    [GeneratedRegex(@"^(\d[\d,.]*) ?(\w*)$")]
    private static partial Regex Amount();

    [GeneratedRegex(@"Default (true|false|\d(?:[\d,.]*\d)?(?: \w+)?)")]
    private static partial Regex StatedDefault();

    [GeneratedRegex(@"\s*///\s*")]
    private static partial Regex LineBreak();
}
