namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Carries the name of <c>AtomicCall.Named</c> to the first atomic call of its function.</summary>
internal sealed class CallName
{
    private const string CameTooLate = "The function that was passed to AtomicCall.Named has not called a method with "
        + "[Atomic] before its first await. Atomic calls that it makes later are not sent. Give the method that "
        + "attribute, or await first and pass a function that only makes the call.";

    /// <summary>Stands for the name of a call that the function has made after an <c>await</c>.</summary>
    private static readonly CallName s_missed = new("");

    /// <summary>Flows into everything that the function starts, so its later calls can be refused.</summary>
    private static readonly AsyncLocal<CallName?> s_offered = new();

    private readonly string _text;

    /// <summary>The thread that runs the function; 0 once the function has returned.</summary>
    private volatile int _thread = Environment.CurrentManagedThreadId;

    private volatile bool _isTaken;

    private CallName(string text) => _text = text;

    /// <exception cref="InvalidOperationException">
    /// The call has come too late for its name, and must not be sent.
    /// </exception>
    public string Text => this == s_missed ? throw new InvalidOperationException(CameTooLate) : _text;

    /// <summary>Null if the caller has given only the text.</summary>
    public NamedCall? Options { get; private init; }

    public static T OfferTo<T>(Func<T> function, string text, NamedCall? options)
    {
        CallName? outer = s_offered.Value;
        var name = new CallName(text) { Options = options };
        s_offered.Value = name;
        try
        {
            T result = function();
            return name._isTaken ? result : throw new InvalidOperationException(CameTooLate);
        }
        finally
        {
            name._thread = 0;
            s_offered.Value = outer;
        }
    }

    /// <summary>A grain reference creates its request on the caller's thread, before any filter runs.</summary>
    /// <returns>Null for a call without a name.</returns>
    public static CallName? Take()
    {
        if (s_offered.Value is not { _isTaken: false } name) return null;
        if (name._thread != Environment.CurrentManagedThreadId) return s_missed;
        name._isTaken = true;
        return name;
    }
}
