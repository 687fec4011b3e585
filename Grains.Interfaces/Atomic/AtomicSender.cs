using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Sends the atomic calls of one client or silo.</summary>
internal sealed class AtomicSender
{
    /// <summary>A stored reply must outlive all attempts of its call.</summary>
    public static readonly TimeSpan MaxTimeout = TimeSpan.FromHours(6);

    private static readonly ConditionalWeakTable<IServiceProvider, AtomicSender> s_senders = [];

    private readonly CallSlots _slots = new();
    private readonly MessagingOptions _options;

    private AtomicSender(IServiceProvider services)
    {
        _options = services.GetRequiredService<IOptions<MessagingOptions>>().Value;
        Copier = services.GetRequiredService<DeepCopier>();
        var runtimes = new OrleansRuntimes(services, services.GetRequiredService<IGrainReferenceRuntime>().GetType());
        Runtime = runtimes.With([new StoredReply.Filter()]);
        SilentCalls = new SilentCalls(runtimes.Unfiltered);
    }

    /// <summary>
    /// Runs none of the application's filters, which have seen the call once and must not see each attempt.
    /// </summary>
    public IGrainReferenceRuntime Runtime { get; }

    public DeepCopier Copier { get; }

    public SilentCalls SilentCalls { get; }

    public static AtomicSender Of(IServiceProvider services) => s_senders.GetValue(services, static all => new(all));

    /// <param name="name">Null for a call without one.</param>
    /// <param name="named">Null unless the caller has given the name in this form.</param>
    public async Task SendAsync(IOutgoingGrainCallContext context, string? name, NamedCall? named)
    {
        if (!_options.DropExpiredMessages)
        {
            throw new InvalidOperationException(
                "Atomic calls need Orleans' option DropExpiredMessages, because a repeat "
                + "could otherwise wait in a queue until its stored reply has expired. The call was not sent.");
        }
        string id = Guid.NewGuid().ToString("N");
        (int slotNumber, string? slot) = name is null ? _slots.Take(context.TargetId, id) : (-1, null);
        var invocation = new AtomicInvocation(this, context, id, name, slot, TimeoutOf(context))
        {
            Lifetime = named?.Lifetime,
        };
        AtomicInvocation.Answer answer;
        try
        {
            answer = await invocation.SettleAsync();
        }
        finally
        {
            if (slotNumber >= 0) _slots.Release(context.TargetId, slotNumber, invocation.HasEndedCleanly);
        }
        named?.IsReplay = answer.Verdict == AtomicVerdict.Replayed;
        // The attribute is being deployed or rolled back. Nothing has run, so this becomes an ordinary call.
        if (answer.Verdict == AtomicVerdict.NotAtomic && name is null) await context.Invoke();
        else context.Result = answer.GetResult();
    }

    private TimeSpan TimeoutOf(IOutgoingGrainCallContext context)
    {
        TimeSpan timeout = context.Request.GetDefaultResponseTimeout() ?? _options.ResponseTimeout;
        return timeout > TimeSpan.Zero && timeout < MaxTimeout ? timeout : MaxTimeout;
    }
}
