namespace Orleans.Raft.States;

/// <summary>Shows whether Json.NET brings a value back, by writing and reading it.</summary>
internal sealed class Trial
{
    private readonly StateCodecs _codecs;
    private readonly object _value;
    private object? _copy;

    public Trial(StateCodecs codecs, object value, Type declared)
    {
        (_codecs, _value) = (codecs, value);
        Exception? failure = ApplicationCode.FailureOf(
            () => _copy = codecs.Json.ReadTrial(codecs.Json.Write(value, declared), declared));
        Failure = failure?.InnerException is { } inner ? $"{failure.Message} {inner.Message}" : failure?.Message;
    }

    /// <summary>Why Json.NET cannot write the value or read it back; null if it can.</summary>
    public string? Failure { get; }

    /// <param name="comparesBytes">Whether Orleans' binary format is asked too. It knows the insides of .NET's types.
    /// </param>
    public bool Loses(bool comparesBytes) => !(_value is ValueType && StructValues.HaveSameFields(_value, _copy))
        && (new StoredComparison(_codecs).FindLostMember(_value, _copy) is not null || (comparesBytes
            && _codecs.Binary.TryWrite(_value)?.SequenceEqual(_codecs.Binary.TryWrite(_copy)) == false));
}
