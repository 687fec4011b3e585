using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <summary>Reads an object back and compares it, if its contract cannot prove that it is kept.</summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class JsonReadBack
{
    private const string Advice =
        "Give it a setter after which it returns the same value, or mark it with [JsonIgnore].";

    /// <param name="IsComputed">Whether the value may depend on something outside the object, such as the time.</param>
    public sealed record Getter(string Name, Func<object, object?> Get, bool IsComputed);

    public static object Copy(object value, Type type)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(value, type, JsonContracts.Unchecked);
        try
        {
            return JsonSerializer.Deserialize(json, type, JsonContracts.Unchecked)!;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new JsonLossException($"Reading it fails with {failure.GetType().Name}: {failure.Message}");
        }
    }

    public static void Compare(object value, Type type, Getter[] getters)
    {
        object copy = Copy(value, type);
        foreach ((string name, Func<object, object?> get, bool isComputed) in getters)
        {
            try
            {
                // The copy is asked between two calls of the original. If those two agree, time made no difference.
                object? written = get(value);
                if (AreSame(written, get(copy)) || (isComputed && !AreSame(written, get(value)))) continue;
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                throw new JsonLossException(
                    $"After a read it fails with {failure.GetType().Name}: {failure.Message} {Advice}", name);
            }
            throw new JsonLossException($"It reads back with another value. {Advice}", name);
        }
    }

    private static bool AreSame(object? written, object? read)
    {
        if (ReferenceEquals(written, read)) return true;
        if (written is null || read is null) return false;
        // An interface of a collection may read back as another class, and a member of type object as an element.
        if (written is not IEnumerable && read is not JsonElement && written.GetType() != read.GetType()) return false;
        return JsonElement.DeepEquals(DataOf(written), DataOf(read));
    }

    private static JsonElement DataOf(object value) => JsonSerializer.SerializeToElement(value, JsonContracts.DataOnly);
}
