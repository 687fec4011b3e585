using System.Globalization;
using Newtonsoft.Json;

namespace Orleans.Raft.States;

/// <summary>Writes a decimal with its own digits. Json.NET would add ".0" to a whole one, which changes its scale.
/// </summary>
internal sealed class WholeDecimals : JsonConverter<decimal>
{
    private static readonly WholeDecimals s_instance = new();

    public override bool CanRead => false;

    /// <returns>Null for any other type, and if the application has a converter for it.</returns>
    public static JsonConverter? For(Type? declared, IList<JsonConverter> others) =>
        (declared == typeof(decimal) || declared == typeof(decimal?))
        && !others.Any(other => other.CanConvert(declared) || other.CanConvert(typeof(decimal))) ? s_instance : null;

    public override void WriteJson(JsonWriter writer, decimal value, JsonSerializer serializer)
    {
        if (writer is JsonTextWriter) writer.WriteRawValue(value.ToString(CultureInfo.InvariantCulture));
        else writer.WriteValue(value);
    }

    public override decimal ReadJson(JsonReader reader, Type objectType, decimal existingValue, bool hasExistingValue,
        JsonSerializer serializer) => throw new NotSupportedException();
}
