using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The codec of a class that 0.4.0 leaves to Json.NET, for example because a parameter of its constructor
/// matches no member. If that would not bring a value back, a binary copy is stored too, which only 0.4.0 reads.</summary>
internal sealed class GuardedCodec(JsonObjectContract contract, StateCodecs codecs) : ObjectCodec(contract, codecs)
{
    public override void Write(StateWriter writer, object value, Codec declared)
    {
        (byte[]? binary, bool isReadable) = (null, true);
        // Version 0.4.0 cannot follow a reference into $json, so there a repeated object gets a copy too.
        bool isRepeated = writer.IsReferenced(writer, value);
        if (!writer.IsInCopy && (isRepeated ? writer.HasCopy : !writer.IsComputed))
        {
            var trial = new Trial(Codecs, value, declared.Type);
            isReadable = trial.Failure is null;
            if (!isReadable) binary = Codecs.CopyOf(value, out _);
            else if (!isRepeated && trial.Loses(comparesBytes: true)) binary = Codecs.ExactCopyOf(value);
        }
        if (binary is null) base.Write(writer, value, declared);
        else if (isReadable) writer.WriteAndKeep(binary, isForRollback: true, () => base.Write(writer, value, declared));
        else
        {
            BytesCodec.BeginJson(writer.Output, binary);
            writer.HasCopy = writer.IsInCopy = true;
            base.Write(writer, value, declared);
            writer.IsInCopy = false;
            writer.Output.Add('}');
        }
    }
}
