using System.Text;

namespace Orleans.Raft.Extensions;

/// <summary>A change that a person makes with plain reads and writes. It never holds a value.</summary>
/// <param name="Name">The command of <c>kv</c> that makes this change, also if it came over HTTP.</param>
internal sealed record AuditedAction(string Name, byte[] Target)
{
    public const string Mismatch = "Mismatch";
    public const string Requested = "requested";
    public const string Unknown = "unknown";
    public const string AllKeys = "all keys";
    public const string Cluster = "the cluster";

    public AuditedAction(string name, string target) : this(name, Encoding.UTF8.GetBytes(target))
    {
    }

    /// <summary>
    /// <c>done</c>, <see cref="Requested"/>, <see cref="Unknown"/>, or the code of an error. It is never the error's
    /// message, which may quote a value.
    /// </summary>
    public string Outcome { get; set; } = "done";

    public static AuditedAction OfState(string name, StateAddress state) => OfGrain(
        name, state.Kind.Service, state.Kind.Provider, state.Kind.Name, state.Kind.Type, state.Key);

    public static AuditedAction OfErasure(StateFilter grain, string name = "state erase-history") =>
        OfGrain(name, grain.Service, grain.Provider, state: null, grain.Type!, grain.Key!);

    public static AuditedAction OfIndex(string name, string service, IndexShape index) =>
        new(name, $"service={TextOf(service)} class={index.Class} index={index.Name}");

    public static AuditedAction OfLetter(string verb, string provider, string id) =>
        new($"streams {verb}", $"provider={provider} id={id}");

    public static AuditedAction OfCall(string verb, string id) => new($"calls {verb}", $"id={id}");

    public static AuditedAction OfMove(string verb, MoveKeys move) =>
        new($"moves {verb}", $"service={TextOf(move.Service)} storage={TextOf(move.Provider)}");

    /// <summary>The grain's key comes last, so that it cannot pass for another part of the target.</summary>
    private static AuditedAction OfGrain(string name, string? service, string? provider, string? state, string type,
        string key) =>
        new(name, (byte[])
        [
            .. Encoding.UTF8.GetBytes(
                $"service={TextOf(service)} provider={TextOf(provider)} state={TextOf(state)} grain="),
            .. BytesOf(type), (byte)'/', .. BytesOf(key),
        ]);

    private static string TextOf(string? part) => part is null ? "*" : ProviderKeys.TextOf(part) ?? part;

    private static byte[] BytesOf(string part) => ProviderKeys.BytesOf(part) ?? ProviderKeys.Encode(part);
}
