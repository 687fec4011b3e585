using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Removes the states that have expired.</summary>
internal sealed class ExpiryJob(SiloStates states) : StateJob("expiry", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        var expiry = new StateExpiry(Rows, States.TryMirrorAsync);
        if (Rows.Layout.Known == LayoutStage.Moved && await expiry.MayHaveDueAsync(Rows.Runtime.Now, token))
            await TryAloneAsync("expiry", holding => expiry.SweepAsync(Rows.Runtime.Now, holding), token);
    }
}

/// <summary>Gives deadlines to the states that were written without their rule, as in a rolling deployment.</summary>
internal sealed partial class DeadlineJob(SiloStates states, ILogger<DeadlineJob> logger) : StateJob("deadlines", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        foreach (StateRules rules in States.AllRules.Where(rules => rules.MayExpire))
        {
            if (!await States.HasAllAsync(token)) return;
            await Turns.TryOnceAsync($"{Rows.Service} deadlines", StateDeadline.GivenKey(Rows.Service, $"{rules.Class}"),
                "1", holding => GiveAsync(rules, holding), token);
        }
    }

    private async Task GiveAsync(StateRules rules, CancellationToken token)
    {
        foreach (string prefix in await States.Classes.KindsOfAsync(rules.Class, token))
        {
            OrleansRaftGrainStorageOptions options = States.OptionsOf(StateKind.Parse(prefix))!;
            if (await new StateExpiry(Rows, States.TryMirrorAsync).GiveDeadlinesAsync(prefix,
                    value => rules.FactsOf(value, options).TimeToLive, !options.DeleteStateOnClear, token) is { } failure)
                LogPassedOver(logger, prefix, failure);
        }
    }

    [LoggerMessage(507, LogLevel.Warning, "Some states below '{Prefix}' cannot be read, so they get no deadline.")]
    private static partial void LogPassedOver(ILogger logger, string prefix, Exception failure);
}
