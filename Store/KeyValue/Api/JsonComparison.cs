using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>Writes a value, reads it back, and finds the first public member that differs.</summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class JsonComparison
{
    private const string Advice =
        "Give it a setter after which it returns the same value, or mark it with [JsonIgnore].";

    private static readonly Loss Differs = new($"It reads back with another value. {Advice}");

    /// <summary>The collections whose own members are being compared. Such a member may lead back to its collection,
    /// and the serializer does not see that cycle, because it writes only the items.</summary>
    [ThreadStatic]
    private static HashSet<object>? s_entered;

    /// <param name="json">The value's JSON, which is valid only if nothing is lost.</param>
    public static Loss? FindLoss(object? value, Type declared, out byte[] json)
    {
        if (declared == typeof(object) && value is not null) declared = value.GetType();
        // The reader of a whole value chooses its own kind of collection, and its own class for an anonymous one.
        JsonShape shape = JsonShape.Of(declared);
        Type read = declared.IsValueType ? declared : shape.Wider;
        Exception? failure = TryCopy(value, declared, read, out json, out object? copy);
        if (failure is null) return Compare(value, copy);
        return shape.IsAnonymous && json.Length > 0
            ? First(PartsOf(value!, declared), part => FindLoss(part.Value, part.Declared, out _))
            : Locate(value, declared, failure);
    }

    private static Exception? TryCopy(object? value, Type written, Type read, out byte[] json, out object? copy)
    {
        (json, copy) = ([], null);
        try
        {
            json = JsonSerializer.SerializeToUtf8Bytes(value, written, JsonContracts.ExactCase);
            copy = JsonSerializer.Deserialize(json, read, JsonContracts.ExactCase);
            return null;
        }
        // A read runs the class's own code, which may throw anything. Other errors of a write go to the caller.
        catch (Exception failure)
            when (json is [] ? failure is NotSupportedException : failure is not OutOfMemoryException)
        {
            return failure;
        }
    }

    /// <summary>Finds the innermost part of a value that cannot be written or read at all.</summary>
    private static Loss Locate(object? value, Type declared, Exception failure)
    {
        if (value is null) return Unreadable(failure);
        Loss? inner = First(PartsOf(value, declared), part =>
            TryCopy(part.Value, part.Declared, part.Declared, out _, out _) is { } own
                ? Locate(part.Value, part.Declared, own)
                : null);
        if (inner is not null) return inner;
        string name = JsonShape.NameOf(declared);
        return JsonShape.Of(declared).Kind switch
        {
            JsonTypeInfoKind.Object when !declared.IsValueType && value.GetType() != declared =>
                LostClass(value, declared),
            JsonTypeInfoKind.None => Unreadable(failure),
            _ when JsonContracts.CanCreate(declared) => Unreadable(failure),
            JsonTypeInfoKind.Object => new($"{name} needs a constructor without parameters, which may be private, or a "
                + "[JsonConstructor] whose parameters have the names and types of its members."),
            _ => new($"System.Text.Json cannot read a {name}. Use a list, an array or a dictionary."),
        };
    }

    private static IEnumerable<Part> PartsOf(object value, Type declared) => JsonShape.Of(declared) switch
    {
        { Item: { } item } when value is IEnumerable items =>
            ValuesOf(items, declared).Cast<object>().Select(one => new Part(null, one, item)),
        _ => JsonShape.Of(value.GetType()).Members
            .Where(member => member is { IsComputed: false, ConvertedAs: null })
            .Select(member => new Part(member.Info.Name, member.Get(value), member.Type)),
    };

    /// <summary>A collection's items, or a dictionary's values. Not every dictionary is an IDictionary.</summary>
    private static IEnumerable ValuesOf(IEnumerable items, Type declared) =>
        JsonShape.Of(declared).Kind == JsonTypeInfoKind.Dictionary
            ? items.Cast<object>().Select(pair => pair.GetType().GetProperty("Value")!.GetValue(pair))
            : items;

    private static Loss? Compare(object? value, object? copy)
    {
        if (ReferenceEquals(value, copy)) return null;
        if (value is null || copy is null)
            return value is JsonElement { ValueKind: JsonValueKind.Null } ? null : Differs;
        if (copy is JsonElement && value is not JsonElement) return CompareAsObject(value);
        Type type = value.GetType();
        JsonShape shape = JsonShape.Of(type);
        // An array of bytes that is declared as a list reads back as one.
        if (value is byte[] bytes && copy is IEnumerable list and not byte[]) return CompareItems(bytes, list);
        if (shape.Kind == JsonTypeInfoKind.None) return CompareSingle(value, copy);
        if (shape.IsOpaque)
            return new($"{JsonShape.NameOf(type)} keeps its data in private fields. Use a [JsonConverter].");
        if (shape.Hiding is { } hiding)
            return new Loss("It hides a member of its base class. Rename one of them.").Inside(hiding);
        if (shape.Kind == JsonTypeInfoKind.Object)
            return type == copy.GetType() ? CompareMembers(value, copy, shape) : LostClass(value, copy.GetType());
        return CompareCollections((IEnumerable)value, (IEnumerable)copy, shape);
    }

    private static Loss? CompareCollections(IEnumerable value, IEnumerable copy, JsonShape shape)
    {
        if (CompareAddedMembers(value, copy, shape) is { } added)
        {
            return added with
            {
                Reason = "JSON holds only the items of a collection. Use a class that has the collection as a member.",
            };
        }
        if (!JsonCollection.HaveSameComparer(value, copy))
        {
            return new("The collection would lose its comparer. Make it a member of a class that initializes it with "
                + "this comparer, or copy it into a collection without one.");
        }
        if (CompareItems(value, copy) is not { } loss) return null;
        if (shape.IsSet) return CompareItems(InOrder(value), InOrder(copy));
        // A query may give other items this time, or none. Then each of those must read back by itself.
        return shape.IsLazy && value.GetType() != copy.GetType()
            ? First(PartsOf(value, copy.GetType()), CompareAlone)
            : loss;

        static IEnumerable InOrder(IEnumerable items) => items.Cast<object>()
            .OrderBy(item => JsonSerializer.Serialize(item, JsonContracts.ExactCase), StringComparer.Ordinal);
    }

    private static Loss? CompareAddedMembers(object value, object copy, JsonShape shape)
    {
        if (shape.Members is not [var first, ..]) return null;
        if (value.GetType() != copy.GetType()) return Differs.Inside(first.Info.Name);
        if (!(s_entered ??= new(ReferenceEqualityComparer.Instance)).Add(value)) return null;
        try
        {
            return CompareMembers(value, copy, shape);
        }
        finally
        {
            s_entered.Remove(value);
        }
    }

    private static Loss? CompareAlone(Part part) =>
        TryCopy(part.Value, part.Declared, part.Declared, out _, out object? copy) is { } failure
            ? Locate(part.Value, part.Declared, failure)
            : Compare(part.Value, copy);

    private static Loss? CompareSingle(object value, object copy)
    {
        if (value.Equals(copy)) return null;
        if (value is string or char)
        {
            return $"{value}" == Encoding.UTF8.GetString(Encoding.UTF8.GetBytes($"{value}"))
                ? Differs
                : new("It has half of a surrogate pair, which JSON cannot hold. Store it as bytes.");
        }
        // Arrays of bytes, nodes and types with a converter may not define equality.
        return JsonElement.DeepEquals(JsonSerializer.SerializeToElement(value, JsonContracts.ExactCase),
            JsonSerializer.SerializeToElement(copy, JsonContracts.ExactCase)) ? null : Differs;
    }

    private static Loss? CompareMembers(object value, object copy, JsonShape shape)
    {
        foreach (JsonShape.Member member in shape.Members)
        {
            try
            {
                if (member.ConvertedAs is not null && Equals(member.Get(value), member.Get(copy))) continue;
                // The copy is asked between two calls of the original. If those two differ, the getter uses the time.
                object? written = member.DataOf(value);
                if (Compare(written, member.DataOf(copy)) is { } loss
                    && (!member.IsComputed || Compare(written, member.DataOf(value)) is null))
                    return loss.Inside(member.Info.Name);
            }
            catch (TargetInvocationException failure)
            {
                return Unreadable(failure.InnerException!).Inside(member.Info.Name);
            }
        }
        return null;
    }

    private static Loss? CompareItems(IEnumerable value, IEnumerable copy)
    {
        if (value is IDictionary written && copy is IDictionary read)
        {
            foreach (DictionaryEntry entry in written)
            {
                if (!read.Contains(entry.Key)) return new("A key reads back as another one. Declare the keys' type.");
                if (Compare(entry.Value, read[entry.Key]) is { } loss) return loss;
            }
            return written.Count == read.Count ? null : Differs;
        }
        IEnumerator items = copy.GetEnumerator();
        foreach (object? item in value)
        {
            if (!items.MoveNext()) return Differs;
            if (Compare(item, items.Current) is { } loss) return loss;
        }
        return items.MoveNext() ? Differs : null;
    }

    /// <summary>A value that is declared as <c>object</c> reads back as a JsonElement. That is a loss if the value has
    /// a class with members, which the reader could not know.</summary>
    private static Loss? CompareAsObject(object? value)
    {
        if (value is null) return null;
        JsonShape shape = JsonShape.Of(value.GetType());
        if (shape.Kind == JsonTypeInfoKind.None)
            return value is string or char ? FindLoss(value, typeof(object), out _) : null;
        if (shape.Kind == JsonTypeInfoKind.Object ? shape.IsAnonymous : shape.Members is [])
            return First(PartsOf(value, value.GetType()), part => CompareAsObject(part.Value));
        return new($"A {JsonShape.NameOf(value.GetType())} that is declared as object reads back as a JsonElement. "
            + "Declare its type, or use a JsonElement or JsonNode.");
    }

    private static Loss? First(IEnumerable<Part> parts, Func<Part, Loss?> check) =>
        parts.Select(part => check(part)?.Inside(part.Name)).FirstOrDefault(loss => loss is not null);

    private static Loss Unreadable(Exception failure) =>
        new($"Reading it fails with {failure.GetType().Name}: {failure.Message}");

    private static Loss LostClass(object value, Type declared) => new(
        $"A {JsonShape.NameOf(value.GetType())} that is declared as {JsonShape.NameOf(declared)} loses its class. "
        + "Declare its own class, or name it in a [JsonDerivedType] with a discriminator.");

    /// <param name="Path">The members that lead to the lost data, such as <c>.Payment.Number</c>.</param>
    public sealed record Loss(string Reason, string Path = "")
    {
        public Loss Inside(string? member) => member is null ? this : this with { Path = $".{member}{Path}" };
    }

    /// <param name="Name">Null for an item of a collection.</param>
    private readonly record struct Part(string? Name, object? Value, Type Declared);
}
