using System.Collections;
using System.Collections.Specialized;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.Providers.Tests.Shapes;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Describes a value with all that an application can notice: types, contents, comparers and shared
/// objects.</summary>
internal sealed class Description
{
    private readonly Dictionary<object, int> _seen = new(ReferenceEqualityComparer.Instance);

    public static string Of(object? value) => new Description().Describe(value);

    private string Describe(object? value)
    {
        if (value is null) return "null";
        Type type = value.GetType();
        bool hasIdentity = value is IShape || value is Array { Length: > 0 } or ArrayList or NameValueCollection
            || type.Name is "List`1" or "Dictionary`2" or "HashSet`1" or "Queue`1"
                or "Stack`1" or "Collection`1" or "ConcurrentQueue`1";
        if (hasIdentity && !_seen.TryAdd(value, _seen.Count)) return $"#{_seen[value]}";
        // .NET chooses the class of a frozen collection, and the compiler that of a collection expression.
        string name = type.Name.Contains("Frozen") ? "Frozen"
            : type.Name.StartsWith('<') || type.Name == "List`1" ? "List"
            : $"{type}";
        return $"{name}({ContentsOf(value, type)})";
    }

    private string? ContentsOf(object value, Type type) => value switch
    {
        string or Uri or Type or GrainReference => value.ToString(),
        char character => $"{(int)character}",
        decimal number => $"{number:G29}",
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        ReadOnlyMemory<byte> memory => Convert.ToHexString(memory.Span),
        Memory<int> memory => string.Join(',', memory.ToArray()),
        NameValueCollection names => string.Join(',', names.AllKeys.Select(key => $"{key}={names[key]}")),
        IEnumerable items => ItemsOf(items, type),
        ITuple tuple => string.Join(',', Enumerable.Range(0, tuple.Length).Select(i => Describe(tuple[i]))),
        _ when value is IShape || type.Name is "Small`1" or "KeyValuePair`2" => string.Join(',',
            type.GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
                .Select(field => Describe(field.GetValue(value))).Append($"{(value as Base)?.Inherited}")),
        _ => value.ToString(),
    };

    private string ItemsOf(IEnumerable items, Type type)
    {
        IEnumerable<object?> all = items.Cast<object?>();
        if (type.Name.Contains("Frozen")
            || type.Name is "ImmutableHashSet`1" or "ImmutableDictionary`2" or "ConcurrentDictionary`2")
            all = all.OrderBy(Of, StringComparer.Ordinal);
        object? comparer = (type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"))?.GetValue(items);
        return $"{StringComparer.OrdinalIgnoreCase.Equals(comparer)}:{string.Join(',', all.Select(Describe))}";
    }
}
