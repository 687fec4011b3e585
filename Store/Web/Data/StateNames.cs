using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Names states for people: with the whole id of their grain, and its key as the application writes it.</summary>
internal sealed partial class StateNames(Backend backend, ILogger logger)
{
    internal const int MostTypes = 10_000;

    /// <summary>A deployment may bring the class.</summary>
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(30);

    /// <summary>A list must come even if the silo that is asked has died.</summary>
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, (GrainKeyKind? Kind, DateTime AskedAt)> _kinds = [];

    public async ValueTask<StateRow> OfAsync(StateAddress address, CancellationToken token)
    {
        (byte[]? type, byte[]? key) = await new StateBrowser(backend.Store).FindIdAsync(address, token);
        byte[] stored = key ?? ProviderKeys.Encode(address.Key);
        GrainKeyKind? kind = type is null ? null : await FindKindAsync(type, token);
        return StateRow.Of(address.Kind, type) with
        {
            Key = Wire.Text(stored),
            KeyBase64 = Wire.Base64(stored),
            KeyKind = kind?.ToString().ToLowerInvariant(),
            AppKey = key is null ? null : Spell(kind, key),
        };
    }

    /// <summary>Null unless a silo knows the grain's class, and the key is text.</summary>
    public async ValueTask<string?> FindAppKeyAsync(byte[] type, byte[] key, CancellationToken token) =>
        Spell(await FindKindAsync(type, token), key);

    private static string? Spell(GrainKeyKind? kind, byte[] key) =>
        kind is { } known && AppKeys.FromStored(known, key) is { } written ? Wire.Text(written) : null;

    private async ValueTask<GrainKeyKind?> FindKindAsync(byte[] type, CancellationToken token)
    {
        if (backend.States is not { } silos) return null;
        string name = Encoding.Latin1.GetString(type);
        if (_kinds.TryGetValue(name, out var known) && (known.Kind is not null || DateTime.UtcNow - known.AskedAt < AskAgainAfter))
            return known.Kind;
        GrainKeyKind? kind = null;
        try
        {
            kind = await silos.FindKeyKindAsync(type, token).WaitAsync(AskTimeout, token);
        }
        catch (Exception failure) when (!token.IsCancellationRequested)
        {
            LogUnknown(logger, name, failure.Message);
        }
        if (_kinds.Count >= MostTypes) _kinds.Clear();
        _kinds[name] = (kind, DateTime.UtcNow);
        return kind;
    }

    [LoggerMessage(EventId = 700, Level = LogLevel.Warning,
        Message = "The keys of the grain type '{Type}' are listed as stored, because no silo has told their kind. {Reason}")]
    private static partial void LogUnknown(ILogger logger, string type, string reason);
}
