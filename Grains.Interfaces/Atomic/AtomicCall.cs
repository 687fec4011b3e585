namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Gives a name to a call of an <see cref="AtomicAttribute">atomic method</see>.</summary>
public static class AtomicCall
{
    /// <summary>
    /// Inside an atomic method, an id that is the same each time that this call runs; otherwise null. Use it to name
    /// the calls that the method makes, or as the idempotency key of another service.
    /// </summary>
    public static string? Id => Current.Value?.CallId;

    /// <summary>
    /// Inside the method that tells a grain of the refusal of its staged call, the reason; otherwise null.
    /// </summary>
    public static CallRefusal? Refusal => Current.Value?.Refusal;

    internal static AsyncLocal<IRunningCall?> Current { get; } = new();

    /// <summary>
    /// Makes an atomic call under a name. For 24 hours, any call of the same grain with this name gets the first one's
    /// reply or exception, and does not run. A cancellation or an outage leaves the name open for a repeat.
    /// </summary>
    /// <param name="name">1 to 1,024 characters, such as a request's <c>Idempotency-Key</c>.</param>
    /// <param name="call">Makes the call at once, as <c>() =&gt; account.Withdraw(5)</c> does.</param>
    /// <returns>
    /// The task of the call. It fails with <see cref="CallNameReusedException"/> if the name stands for a call of
    /// another method, or with other arguments.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// The function has not called an atomic method before its first <c>await</c>. Any that it calls later is not sent.
    /// </exception>
    public static TTask Named<TTask>(string name, Func<TTask> call)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, NamedCall.MaxNameLength, nameof(name));
        ArgumentNullException.ThrowIfNull(call);
        return CallName.OfferTo(call, name, options: null);
    }

    /// <summary>
    /// Makes an atomic call under a name that is kept for a chosen time, and sets <see cref="NamedCall.IsReplay"/> when
    /// the call ends. A silo of 0.8.0 refuses such a call.
    /// </summary>
    /// <param name="name">Use it for one call at a time.</param>
    /// <inheritdoc cref="Named{TTask}(string, Func{TTask})"/>
    public static TTask Named<TTask>(NamedCall name, Func<TTask> call)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(call);
        name.IsReplay = false;
        return CallName.OfferTo(call, name.Name, name);
    }

    /// <summary>The atomic call to which an asynchronous flow belongs.</summary>
    internal interface IRunningCall
    {
        string CallId { get; }

        CallRefusal? Refusal { get; }
    }
}
