using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Compares each table of the settings page with the class that heads its first column.</summary>
public sealed partial class SettingsPageTests
{
    private const string Settings = "docs/reference/settings.md";

    private static readonly Page.Table[] Tables =
        [.. new Page(Settings).Tables.Where(table => Page.Quoted(table.Header[0]).Any())];

    private static readonly Dictionary<string, double> Units = new()
    {
        [""] = 1,
        ["KiB"] = 1 << 10,
        ["MiB"] = 1 << 20,
        ["GiB"] = 1 << 30,
        ["ms"] = TimeSpan.TicksPerMillisecond,
        ["s"] = TimeSpan.TicksPerSecond,
        ["min"] = TimeSpan.TicksPerMinute,
        ["h"] = TimeSpan.TicksPerHour,
        ["day"] = TimeSpan.TicksPerDay,
        ["days"] = TimeSpan.TicksPerDay,
    };

    [Fact]
    public void Every_setting_is_listed_in_the_table_of_its_class() => Page.Table.AssertSame(
        Classes().SelectMany(SettingsOf).Select(NameOf),
        Tables.SelectMany(table => table.Names.Select(name => $"{ClassOf(table)}.{name}")), Settings);

    [Fact]
    public void Every_default_that_the_code_states_as_a_constant_is_the_listed_one()
    {
        Dictionary<string, string> listed = Tables.Where(table => table.Header[1] == "default").SelectMany(table =>
            table.Rows.Select(row => ($"{ClassOf(table)}.{row[0].Trim('`')}", row[1]))).ToDictionary();
        (string Name, object Value)[] defaults = [.. Classes().SelectMany(SettingsOf)
            .Where(setting => listed.ContainsKey(NameOf(setting)) && DefaultOf(setting) is not (null or ""))
            .Select(setting => (NameOf(setting), DefaultOf(setting)!))];
        Assert.True(defaults.Length > 40, $"only {defaults.Length} defaults are found");
        Assert.All(defaults, setting => Assert.Equal(setting, (setting.Name, Parse(listed[setting.Name]))));
    }

    /// <summary>The options that applications pass to the packages, and the options inside those.</summary>
    private static HashSet<INamedTypeSymbol> Classes()
    {
        var found = new HashSet<INamedTypeSymbol>(SymbolEqualityComparer.Default);
        var open = new Queue<INamedTypeSymbol>(ProductCode.Compilation
            .GetSymbolsWithName(name => TopClass().IsMatch(name), SymbolFilter.Type).OfType<INamedTypeSymbol>());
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
}
