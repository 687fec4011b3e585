using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Removes the states that have expired.</summary>
internal sealed class ExpiryJob(SiloStates states) : StateJob("expiry", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        if (Rows.Layout.Known != LayoutStage.Moved) return;
        SiloExpiryRules rules = States.NewExpiryRules();
        var expiry = new StateExpiry(Rows, rules);
        Walk walk = default;
        if (await expiry.MayHaveDueAsync(Rows.Runtime.Now, token))
            await TryAloneAsync("expiry", async holding => walk = await expiry.SweepAsync(Rows.Runtime.Now, holding), token);
        // Each sweep reads the states that were left again, so each of them adds a millisecond to the pause.
        Pause = Period + TimeSpan.FromMilliseconds(Math.Min(walk.Left, 60_000));
        if (walk.Failure is { } failure) throw new InvalidDataException(failure.Message, failure);
        if (rules.Difference is { } difference) throw new JobWaitsException(difference);
    }
}

/// <summary>Gives deadlines to the states that were written without their rule, once all silos have it.</summary>
internal sealed partial class DeadlineJob(SiloStates states, ILogger<DeadlineJob> logger) : StateJob("deadlines", states)
{
    public override async Task RunAsync(CancellationToken token)
    {
        SiloExpiryRules agreed = States.NewExpiryRules();
        foreach (StateRules rules in States.AllRules.Where(rules => rules.MayExpire))
        {
            if (!await States.HasAllAsync(token)) return;
            if (!agreed.AgreeOn(rules)) continue;
            byte[] given = StateDeadline.GivenKey(Rows.Service, await States.Names.FindAsync(rules.Class, token));
            await Turns.TryOnceAsync(
                $"{Rows.Service} deadlines", given, rules.ExpiryId!, holding => GiveAsync(rules, holding), token);
        }
        if (agreed.Difference is { } difference) throw new JobWaitsException(difference);
    }

    private async Task GiveAsync(StateRules rules, CancellationToken token)
    {
        var survey = new DeadlineSurvey(Rows);
        foreach (string prefix in await States.Classes.KindsOfAsync(rules.Class, token))
        {
            OrleansRaftGrainStorageOptions options = States.OptionsOf(StateKind.Parse(prefix))!;
            bool keepsRows = await States.KeepsRowsAsync(StateKind.Parse(prefix), token);
            Walk walk = await survey.VisitAsync(prefix, rules.ExpiryOf(options), keepsRows, token);
            if (walk.Failure is { } failure) LogPassedOver(logger, walk.Left, prefix, failure.Message);
        }
        if (survey.Count > 0) LogRule(logger, rules.Class, survey.Count, survey.First, survey.Last);
    }

    [LoggerMessage(507, LogLevel.Warning, "{Count} states below '{Prefix}' get no deadline, because they cannot be read. "
        + "{Reason}")]
    private static partial void LogPassedOver(ILogger logger, long count, string prefix, string reason);

    [LoggerMessage(508, LogLevel.Information, "The rule of expiry for {Class} will remove {Count} states unless they are "
        + "written again, the first at {First:u} and the last at {Last:u}.")]
    private static partial void LogRule(ILogger logger, Type @class, long count, DateTimeOffset first, DateTimeOffset last);
}
