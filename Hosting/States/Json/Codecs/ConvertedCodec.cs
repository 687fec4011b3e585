using System.Text.Unicode;
using Newtonsoft.Json;
using Orleans.Serialization;

namespace Orleans.Raft.States;

/// <summary>The codec of a type that has a converter. An application's converter alone decides what is stored, because
/// it may hide or encrypt a value.</summary>
internal sealed class ConvertedCodec(Type type, StateCodecs codecs, JsonConverter converter) : Codec(type, codecs)
{
    public bool IsOrleans { get; } = converter.GetType().Assembly == typeof(GrainIdConverter).Assembly;

    public override bool IsFreeForm => true;

    public override bool CanStandFor(Codec declared) => true;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        // The JSON of a converter names no type, so only a member of the converter's own type reads it.
        bool isExact = declared == this && (!IsOrleans || value is not GrainId id || IsText(id));
        if (isExact) writer.WriteByJsonNet(value, declared.Type);
        else OpaqueCodec.WriteChecked(writer, value, declared, mayBeBinary: true);
    }

    private static bool IsText(GrainId id) => !id.Type.IsDefault && !id.Key.IsDefault && Utf8.IsValid(id.Key.AsSpan());
}
