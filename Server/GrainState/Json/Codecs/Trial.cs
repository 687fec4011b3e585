namespace Orleans.Raft.Server;

/// <summary>Shows whether Json.NET brings a value back, by writing and reading it.</summary>
internal sealed class Trial
{
    private readonly StateCodecs _codecs;
    private readonly object _value;
    private readonly Type _declared;
    private byte[] _json = [];
    private object? _copy;

    public Trial(StateCodecs codecs, object value, Type declared)
    {
        (_codecs, _value, _declared) = (codecs, value, declared);
        Exception? failure = ApplicationCode.FailureOf(
            () => _copy = codecs.Json.ReadTrial(_json = codecs.Json.Write(value, declared), declared));
        Failure = failure?.InnerException is { } inner ? $"{failure.Message} {inner.Message}" : failure?.Message;
    }

    /// <summary>Why Json.NET cannot write the value or read it back; null if it can.</summary>
    public string? Failure { get; }

    /// <param name="better">The value in Orleans' binary format, if that loses less.</param>
    public bool Loses(bool mayBeBinary, out byte[]? better)
    {
        better = null;
        if (_value is ValueType && StructValues.HaveSameFields(_value, _copy)) return false;
        byte[]? bytes = mayBeBinary ? _codecs.Binary.TryWrite(_value) : null;
        bool hasType = _copy?.GetType() == _value.GetType();
        if (hasType && (bytes?.SequenceEqual(_codecs.Binary.TryWrite(_copy)) ?? IsWrittenAs(_copy))) return false;
        // The binary format has only the members with [Id], so it may lose more than the JSON does.
        if (bytes is not null && _codecs.Binary.TryWrite(_value, out object? exact) is not null
            && (IsWrittenAs(exact) || !hasType || !IsWrittenAs(_copy))) better = bytes;
        return true;
    }

    private bool IsWrittenAs(object? other) =>
        ApplicationCode.ResultOf(() => _codecs.Json.Write(other, _declared).SequenceEqual(_json));
}
