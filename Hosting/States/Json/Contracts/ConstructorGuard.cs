using Newtonsoft.Json;
using Newtonsoft.Json.Linq;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>An extra JSON member that fails a read if its object's values go to a constructor. It does nothing if the object
/// is filled or skipped. The number check inserts it, with the error as its value. It is never stored.</summary>
/// <remarks>Json.NET gives a converter the member's present value only if the object exists already.</remarks>
internal sealed class ConstructorGuard : JsonConverter, IValueProvider
{
    public const string Name = "$unfit";

    private static readonly ConstructorGuard s_instance = new();

    public static void AddTo(JsonObjectContract contract)
    {
        contract.Properties.Add(new JsonProperty
        {
            PropertyName = Name,
            PropertyType = typeof(string),
            DeclaringType = contract.UnderlyingType,
            Readable = true,
            Writable = true,
            Required = Required.Default,
            // An application's converter may write with the serializer that it got for reading.
            ShouldSerialize = _ => false,
            Converter = s_instance,
            ValueProvider = s_instance,
        });
        // A skipped value becomes extension data, which the next write stores.
        if (contract.ExtensionDataSetter is not null) contract.ExtensionDataSetter = RemoveGuards + contract.ExtensionDataSetter;

        static void RemoveGuards(object target, string name, object? value) =>
            (value as JContainer)?.DescendantsAndSelf().OfType<JObject>().ToList().ForEach(one => one.Remove(Name));
    }

    public override object ReadJson(JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
        existingValue ?? throw new JsonSerializationException($"{reader.Value}");

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) => throw new NotSupportedException();

    public override bool CanConvert(Type objectType) => true;

    /// <summary>Any value but null will do.</summary>
    public object GetValue(object target) => Name;

    public void SetValue(object target, object? value)
    {
    }
}
