using System.Globalization;
using System.Reflection;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>A row of <see cref="SharedSettings"/>.</summary>
/// <param name="Key">Also the name of the property of <see cref="OrleansRaftSiloOptions"/> that holds the value.</param>
internal sealed record SharedSetting(string Key)
{
    private readonly PropertyInfo _property = typeof(OrleansRaftSiloOptions)
        .GetProperty(Key, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)!;

    /// <summary>Returns the rule that a value breaks; null if it is valid. Runs only if the setting has a value.
    /// </summary>
    public Func<OrleansRaftSiloOptions, string?> Check { private get; init; } = _ => null;

    /// <summary>The bounds of a number.</summary>
    public (int Least, int Most)? Range { get; init; }

    /// <summary>Hands the value to the store. Null if the setting says who or where the silo is.</summary>
    public Action<OrleansRaftSiloOptions, OrleansRaftOptions>? ToStore { get; init; }

    /// <summary>Whether the value is also for a store that the application has set up with <c>AddOrleansRaft</c>.
    /// </summary>
    public bool IsForAnyStore { get; init; }

    /// <summary>What a number counts, for messages; null if the key says it.</summary>
    public string? Unit { get; init; }

    public string? RangeRule => Range is var (least, most) ? $"a number from {least} to {most}" : null;

    public object? ValueIn(OrleansRaftSiloOptions options) => _property.GetValue(options);

    /// <summary>Sets the property; returns the rule that the text breaks, or null.</summary>
    public string? Read(string text, OrleansRaftSiloOptions options)
    {
        Type type = Nullable.GetUnderlyingType(_property.PropertyType) ?? _property.PropertyType;
        (object? value, string rule) = type == typeof(bool)
            ? (bool.TryParse(text, out bool flag) ? flag : null, "true or false")
            : type == typeof(int)
            ? (int.TryParse(text, CultureInfo.InvariantCulture, out int number) ? number : null,
                Unit is null ? "a whole number" : $"a whole number of {Unit}")
            : type == typeof(StoreEngine) ? (OrleansRaftSiloOptions.FindEngine(text), OrleansRaftSiloOptions.EngineRule)
            : ((object?)text, "");
        if (value is null) return rule;
        _property.SetValue(options, value);
        return null;
    }

    /// <summary>The rule that the value breaks; null if it is valid or not set.</summary>
    public string? FindProblem(OrleansRaftSiloOptions options) => ValueIn(options) switch
    {
        null => null,
        int number when Range is var (least, most) && (number < least || number > most) => RangeRule,
        _ => Check(options),
    };
}
