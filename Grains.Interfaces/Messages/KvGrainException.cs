namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A failed call of <see cref="IKvGrain"/>.</summary>
[GenerateSerializer, Alias("Orleans.Raft.KvGrainException")]
public sealed class KvGrainException : Exception
{
    public KvGrainException(string code, string message) : base(message) => Code = code;

    /// <summary>One of the <see cref="KvErrorCodes"/>. It says whether a write may be applied.</summary>
    [Id(0)]
    public string Code { get; private set; }
}
