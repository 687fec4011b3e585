using System.Text.Json;
using System.Text.Json.Serialization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Serializes a descriptor in its usual binary encoding.</summary>
internal sealed class DescriptorConverter : JsonConverter<GroupDescriptor>
{
    public override GroupDescriptor Read(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        GroupDescriptor.Decode(reader.GetBytesFromBase64());

    public override void Write(Utf8JsonWriter writer, GroupDescriptor value, JsonSerializerOptions options) =>
        writer.WriteBase64StringValue(value.Encode());
}
