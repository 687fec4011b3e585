using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>A key of the section <c>OrleansRaft</c>, as users see it.</summary>
/// <param name="Help">What the <c>Silo</c> program's <c>--help</c> says. A secret has none.</param>
internal record Setting(string Key, string? Help = null)
{
    /// <summary>The program's option: <c>--backup-key-file</c> for the key <c>Backup:KeyFile</c>.</summary>
    public string Option { get; } = SecuritySettingException.OptionOf(Key.Replace(":", "", StringComparison.Ordinal));

    /// <summary>Whether the option needs no value.</summary>
    public virtual bool IsFlag { get; init; }

    /// <summary>No message shows a secret's value. The program refuses its option, because other users of a machine
    /// can see command lines.</summary>
    public bool IsSecret { get; init; }

    protected string Describe(object? value, string rule) => IsSecret
        ? $"{OrleansRaftSiloOptions.Section}:{Key} must be {rule}."
        : OrleansRaftSiloOptions.Describe(Key, value, rule);
}

/// <summary>A setting with its rule and its effect.</summary>
/// <param name="Key">Also the name of the property of <typeparamref name="TOptions"/> that holds the value.</param>
/// <param name="Help">See <see cref="Setting.Help"/>.</param>
internal sealed record Setting<TOptions>(string Key, string? Help = null) : Setting(Key, Help)
{
    private readonly PropertyInfo _property =
        typeof(TOptions).GetProperty(Key, BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)!;

    public override bool IsFlag => _property.PropertyType == typeof(bool);

    /// <summary>Returns the rule that a value breaks; null if it is valid. Runs only if the setting has a value.
    /// </summary>
    public Func<TOptions, string?> Check { private get; init; } = _ => null;

    /// <summary>The bounds of a number.</summary>
    public (int Least, int Most)? Range { get; init; }

    /// <summary>What a number counts, for messages; null if the key says it.</summary>
    public string? Unit { get; init; }

    /// <summary>Hands the value to the store. Null if the setting says who or where the silo is.</summary>
    public Action<TOptions, OrleansRaftOptions>? ToStore { get; init; }

    /// <summary>Whether the value is also for a store that the application has set up with <c>AddOrleansRaft</c>.
    /// </summary>
    public bool IsForAnyStore { get; init; }

    public object? ValueIn(TOptions options) => _property.GetValue(options);

    /// <summary>Sets the property if the section has the key. A JSON array counts as its items, separated by commas.
    /// </summary>
    /// <returns>Why the text cannot be read; null if it can.</returns>
    public string? Read(IConfigurationSection section, TOptions options)
    {
        if (section.GetSection(Key).ReadList() is not { } text) return null;
        Type type = Nullable.GetUnderlyingType(_property.PropertyType) ?? _property.PropertyType;
        (object? value, string rule) = type == typeof(bool)
            ? (bool.TryParse(text, out bool flag) ? flag : null, "true or false")
            : type == typeof(int)
            ? (int.TryParse(text, CultureInfo.InvariantCulture, out int number) ? number : null,
                Unit is null ? "a whole number" : $"a whole number of {Unit}")
            : type == typeof(StoreEngine) ? (OrleansRaftSiloOptions.FindEngine(text), OrleansRaftSiloOptions.EngineRule)
            : ((object?)text, "");
        if (value is null) return Describe(text, rule);
        _property.SetValue(options, value);
        return null;
    }

    /// <summary>Says which rule the value breaks; null if it is valid or not set.</summary>
    public string? FindProblem(TOptions options) => ValueIn(options) switch
    {
        null => null,
        int number when Range is var (least, most) && (number < least || number > most) =>
            Describe(number, $"a number from {least} to {most}"),
        var value => Check(options) is { } rule ? Describe(value, rule) : null,
    };
}
