using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>A grain's id. Each character of its parts stands for one byte.</summary>
internal readonly record struct GrainName(string Type, string Key)
{
    /// <summary>The id as one part of a key.</summary>
    public string Part => ProviderKeys.Part($"{Type.Length}:{Type}:{Key}");

    public static GrainName Of(ReadOnlySpan<byte> type, ReadOnlySpan<byte> key) =>
        new(Encoding.Latin1.GetString(type), Encoding.Latin1.GetString(key));

    public static GrainName Read(BinaryReader reader) => Of(reader.ReadRun(), reader.ReadRun());

    public void Write(BinaryWriter writer)
    {
        writer.WriteRun(Encoding.Latin1.GetBytes(Type));
        writer.WriteRun(Encoding.Latin1.GetBytes(Key));
    }

    public override string ToString() => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes($"{Type}/{Key}"));
}

/// <summary>A method with its arguments.</summary>
/// <param name="Method">Only for people, as in <c>IAccount.Deposit</c>.</param>
/// <param name="Request">As Orleans serializes it.</param>
internal sealed record CallBody(string Method, byte[] Request)
{
    public static CallBody Read(BinaryReader reader) => new(reader.ReadString(), reader.ReadRun());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Method);
        writer.WriteRun(Request);
    }
}

/// <summary>The exception with which a target has refused a call. It is kept as text, which every build can read.
/// </summary>
internal sealed record CallFailure(string ExceptionType, string Message)
{
    private const int MaxMessageLength = 1000;

    public static CallFailure Of(Exception failure)
    {
        string message = failure.Message[..Math.Min(failure.Message.Length, MaxMessageLength)];
        // The cut, or the application, may have left half of a surrogate pair, which could not be written.
        return new(failure.GetType().ToString(), Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(message)));
    }

    public static CallFailure Read(BinaryReader reader) => new(reader.ReadString(), reader.ReadString());

    public void Write(BinaryWriter writer)
    {
        writer.Write(ExceptionType);
        writer.Write(Message);
    }

    public override string ToString() => $"{ExceptionType}: {Message}";
}

/// <summary>A call that is stored in its sender's commit. This is its row, and also what its target is sent.</summary>
internal sealed record StagedCall(GrainName Sender, GrainName Target, CallBody Body)
{
    /// <summary>The numbering to which the call belongs. A sender keeps its own for as long as the store does.
    /// </summary>
    public Guid Incarnation { get; init; }

    /// <summary>Is higher than that of every earlier call of the incarnation, to any target.</summary>
    public long Number { get; init; }

    /// <summary>The number of the previous call to the same target; 0 if all earlier ones are settled.</summary>
    public long After { get; init; }

    public DateTimeOffset StagedAt { get; init; }

    /// <summary>The call that tells the sender of a refusal; null if a refused call becomes a dead letter.</summary>
    public CallBody? IfRefused { get; init; }

    /// <summary>Null unless this call tells its target that an earlier call was refused.</summary>
    public CallFailure? Refusal { get; init; }

    public string Id => $"{Incarnation:N}-{Number}";

    public static StagedCall Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, Read);

    public static StagedCall Read(BinaryReader reader) =>
        new(GrainName.Read(reader), GrainName.Read(reader), CallBody.Read(reader))
        {
            Incarnation = reader.ReadGuid(),
            Number = reader.ReadNumber(),
            After = reader.ReadNumber(),
            StagedAt = reader.ReadTime(),
            IfRefused = reader.ReadBoolean() ? CallBody.Read(reader) : null,
            Refusal = reader.ReadBoolean() ? CallFailure.Read(reader) : null,
        };

    public byte[] Encode() => RowFormat.Write(Write);

    public void Write(BinaryWriter writer)
    {
        Sender.Write(writer);
        Target.Write(writer);
        Body.Write(writer);
        writer.WriteGuid(Incarnation);
        writer.WriteNumber(Number);
        writer.WriteNumber(After);
        writer.WriteTime(StagedAt);
        writer.Write(IfRefused is not null);
        IfRefused?.Write(writer);
        writer.Write(Refusal is not null);
        Refusal?.Write(writer);
    }

    public override string ToString() => $"{Body.Method} from {Sender} to {Target}";
}

/// <summary>A call whose row is in the store.</summary>
internal sealed record WaitingCall(byte[] Key, StagedCall Call, byte[] Row);
