using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Orleans.Raft.Extensions;

/// <summary>Reads the values that people give to a query, over HTTP or in the shell.</summary>
internal static class JsonIndexValue
{
    /// <summary>Turns JSON into the .NET value that an index would hold for it.</summary>
    public static object? ValueOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.True or JsonValueKind.False => json.GetBoolean(),
        JsonValueKind.String => json.GetString(),
        JsonValueKind.Number when json.GetRawText().AsSpan().ContainsAny('e', 'E') => json.GetDouble(),
        JsonValueKind.Number => json.TryGetDecimal(out decimal exact) ? exact : (object)json.GetDouble(),
        JsonValueKind.Array when json.GetArrayLength() > 0 => new Items([.. json.EnumerateArray().Select(ValueOf)]),
        JsonValueKind.Object when json.EnumerateObject().ToArray() is [var only] => only.Name switch
        {
            "date" => only.Value.GetDateTime() is { Kind: not DateTimeKind.Local } plain
                ? plain
                : only.Value.GetDateTimeOffset().UtcDateTime,
            "time" => only.Value.Deserialize<TimeSpan>(),
            "guid" => only.Value.GetGuid(),
            _ => throw new FormatException(),
        },
        _ => throw new FormatException(),
    };

    private sealed class Items(object?[] items) : ITuple
    {
        public int Length => items.Length;

        public object? this[int index] => items[index];
    }
}
