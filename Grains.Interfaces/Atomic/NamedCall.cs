namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// The name of one atomic call, with how long it is kept. After the call, it tells whether an earlier call has given
/// the answer. Pass it to <see cref="AtomicCall.Named{TTask}(NamedCall, Func{TTask})"/>.
/// </summary>
public sealed class NamedCall
{
    internal const int MaxNameLength = 1024;

    private static readonly TimeSpan s_maxLifetime = TimeSpan.FromDays(36_500);

    /// <param name="name">1 to 1,024 characters, such as a request's <c>Idempotency-Key</c>.</param>
    public NamedCall(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, MaxNameLength, nameof(name));
        Name = name;
    }

    public string Name { get; }

    /// <summary>
    /// How long the name is kept after the call that has run, up to 100 years. Default 24 hours. It is never less than
    /// twice the call's timeout and a minute, and a replay does not change it.
    /// </summary>
    public TimeSpan Lifetime
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, s_maxLifetime);
            field = value;
        }
    } = TimeSpan.FromHours(24);

    /// <summary>
    /// Once the call has ended, whether its reply or exception is the stored one of an earlier call with this name. The
    /// automatic repeats of this call do not count as earlier calls.
    /// </summary>
    public bool IsReplay { get; internal set; }
}
