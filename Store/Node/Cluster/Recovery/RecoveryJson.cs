using System.Text.Json.Serialization;

namespace Orleans.Raft.Node;

/// <summary>
/// Serializes the body of a <see cref="RecoveryMessage"/>. These messages are rare, so JSON is fast enough.
/// </summary>
[JsonSerializable(typeof(NodeSurvey))]
[JsonSerializable(typeof(RecoveryOrder))]
[JsonSerializable(typeof(RestoreRow))]
[JsonSerializable(typeof(StandbyRow))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, IgnoreReadOnlyProperties = true,
    RespectNullableAnnotations = true, Converters = [typeof(DescriptorConverter)])]
internal sealed partial class RecoveryJson : JsonSerializerContext;
