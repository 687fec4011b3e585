using System.Collections;
using System.Collections.Immutable;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Draws and describes the objects of generated classes through their fields, so none of their code runs.
/// </summary>
/// <param name="shares">Whether an object may occur twice.</param>
internal sealed class Values(Random random, bool shares)
{
    private readonly Dictionary<Type, object> _drawn = [];

    /// <param name="letters">The first letters of the members that count.</param>
    /// <param name="counts">Tells which of those members count; null for all.</param>
    public static string Describe(
        object? value, string letters, Dictionary<object, int>? seen, Predicate<FieldInfo>? counts = null)
    {
        if (value is not (null or ValueType or string or Array { Length: 0 } or ImmutableList<int>)
            && seen?.TryAdd(value, seen.Count) == false) return $"#{seen[value]}";
        return value switch
        {
            null => "null",
            Enum => $"{value:D}",
            char character => $"'{(int)character}'",
            IConvertible or Guid => $"'{value}'",
            IDictionary pairs => $"[{string.Join(", ", pairs.Keys.Cast<object>().Select(key => $"{Of(key)}: {Of(pairs[key])}"))}]",
            IEnumerable items => $"{value.GetType().Name}[{string.Join(", ", items.Cast<object>().Select(Of))}]",
            _ => $"{{{string.Join(", ", FieldsOf(value.GetType()).Where(field => letters.Contains(NameOf(field)[0]))
                .Where(field => counts?.Invoke(field) != false)
                .OrderBy(NameOf).Select(field => $"{NameOf(field)}={Of(field.GetValue(value))}"))}}}",
        };

        string Of(object? part) => Describe(part, letters, seen, counts);
    }

    public object Draw(Type type)
    {
        int number = random.Next(3);
        if (Nullable.GetUnderlyingType(type) is { } inner) return Draw(inner);
        if (type.IsEnum) return Enum.ToObject(type, number);
        if (type == typeof(Guid)) return new Guid(number, 0, 0, new byte[8]);
        if (type == typeof(DateTime)) return DateTime.MinValue.AddDays(number);
        if (type == typeof(decimal)) return number == 0 ? 0m : number + 0.25m;
        if (type.IsPrimitive || type == typeof(string)) return Convert.ChangeType(number, type, CultureInfo.InvariantCulture);
        if (shares && random.Next(4) == 0 && _drawn.TryGetValue(type, out object? again)) return again;
        if (type.IsAssignableTo(typeof(IEnumerable))) return _drawn[type] = DrawCollection(type, number);
        if (type.IsValueType && random.Next(5) == 0) return Activator.CreateInstance(type)!;
        object value = RuntimeHelpers.GetUninitializedObject(type);
        foreach (FieldInfo field in FieldsOf(type))
            if (random.Next(6) > 0) field.SetValue(value, Draw(field.FieldType));
        return _drawn[type] = value;
    }

    public static string NameOf(FieldInfo field) => field.Name.TrimStart('<', '_').Split('>')[0].ToUpperInvariant();

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null ? []
        : type.GetFields(States.StateContracts.Declared).OrderBy(field => field.MetadataToken)
            .Concat(FieldsOf(type.BaseType));

    private object DrawCollection(Type type, int count)
    {
        if (type.GenericTypeArguments is [Type key, Type value])
        {
            var pairs = (IDictionary)Activator.CreateInstance(type)!;
            for (int i = 0; i < count; i++) pairs[Draw(key)] = Draw(value);
            return pairs;
        }
        Type item = type.GetElementType() ?? type.GenericTypeArguments[0];
        var items = Array.CreateInstance(item, count);
        for (int i = 0; i < count; i++) items.SetValue(Draw(item), i);
        return type.IsArray ? items
            : type == typeof(ImmutableList<int>) ? ImmutableList.Create((int[])items)
            : Activator.CreateInstance(type.IsInterface ? typeof(List<int>) : type, [items])!;
    }
}
