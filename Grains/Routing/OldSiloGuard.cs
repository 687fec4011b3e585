using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Refuses the requests of a silo whose program is older than the cluster's formats. Such a program would look for the
/// providers' rows under keys that are no longer used, and take them for empty. Thread-safe.
/// </summary>
/// <remarks>
/// Old programs check nothing, and their requests look like any others. So the sender's manifest decides. Clients have
/// no providers, and are not refused.
/// </remarks>
internal sealed class OldSiloGuard(SiloVersions versions, Router router)
{
    /// <summary>A request with this entry in its context needs no manifest to be served.</summary>
    private const string LevelEntry = KnowsVersionsAttribute.Property;

    private int ClusterLevel => router.Routes?.Ranges.Level ?? 0;

    /// <summary>Whether a silo that knows this level is too old.</summary>
    public bool IsTooOld(int level) => level < ClusterLevel;

    /// <summary>Lets the calls of the present async method pass before this silo's manifest has arrived.</summary>
    public static void Introduce(ReadOnlySpan<byte> batch)
    {
        if (HasOldStateKeys(batch)) RequestContext.Set(LevelEntry, KnowsVersionsAttribute.Level);
    }

    /// <summary>Runs a call, or answers it with a refusal if its last argument is a batch that must not be served.
    /// </summary>
    public Task InvokeAsync(IIncomingGrainCallContext call, string silo)
    {
        if (call.MethodName != nameof(IRaftPeerGrain.Execute) || call.SourceId is not { } sender
            || !SiloVersions.IsSilo(sender)
            || WhyRefused(sender, (byte[]?)call.Request.GetArgument(call.Request.GetArgumentCount() - 1)) is not { } why)
            return call.Invoke();
        call.Response = Serialization.Invocation.Response.FromResult(
            MessageConverter.ToMessage(GroupReply.Of(GroupReplyStatus.Unavailable, reason: why), silo));
        return Task.CompletedTask;
    }

    private string? WhyRefused(GrainId sender, byte[]? batch)
    {
        int? level = versions.LevelOf(sender);
        if (level >= KnowsVersionsAttribute.Level) return null;
        level ??= RequestContext.Get(LevelEntry) as int?;
        if (level is { } known)
        {
            return IsTooOld(known)
                ? "this silo's version of Orleans.Raft is older than the cluster's formats; start the newer version"
                : null;
        }
        // The sender has only just started. It repeats the request, and its manifest arrives meanwhile.
        return ClusterLevel >= FeatureLevel.Ranges && HasOldStateKeys(batch)
            ? "the leader's silo does not know this silo's version yet"
            : null;
    }

    /// <summary>
    /// A request for the states' keys of 0.2.0 could write strays, so it waits until its sender's version is known.
    /// A value that contains these bytes counts too. Its request is only delayed.
    /// </summary>
    private static bool HasOldStateKeys(ReadOnlySpan<byte> batch) => batch.IndexOf("~orleans/state/"u8) >= 0;
}
