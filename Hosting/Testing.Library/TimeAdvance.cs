using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Server;

namespace Orleans.Raft.TestingHost;

/// <summary>
/// One advance of a test cluster's time. It stops at each tick of a reminder, so that the grain sees the rows and
/// states as they are at that moment.
/// </summary>
internal sealed class TimeAdvance
{
    /// <summary>How long one step may wait for the cluster.</summary>
    private static readonly TimeSpan s_stepTimeout = TimeSpan.FromMinutes(1);

    private readonly IServiceProvider[] _silos;
    private readonly TestClock _clock;
    private readonly ReminderTicks _reminders;

    /// <summary>The silos that have a grain storage in the store.</summary>
    private readonly IServiceProvider[] _storages;

    /// <param name="silos">Those that run.</param>
    public TimeAdvance(IEnumerable<IServiceProvider> silos)
    {
        _silos = [.. silos];
        TimeProvider?[] clocks = [.. _silos.Select(silo => silo.GetService<TimeProvider>()).Distinct()];
        _clock = clocks is [TestClock only] ? only : throw new InvalidOperationException(
            "The time can be advanced only while silos run that BuildWithOrleansRaft or IsolateOrleansRaft has set up, "
            + "and that register no TimeProvider of their own.");
        _reminders = new ReminderTicks(_silos[0]);
        _storages = Array.FindAll(_silos, silo => silo.GetService<SiloCalls>() is not null);
    }

    public async Task RunAsync(TimeSpan time, CancellationToken token)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        await StepAsync(SettleAsync, token);
        DateTimeOffset passed = _clock.GetUtcNow(), end = passed + time;
        while (passed < end) await StepAsync(async step => passed = await AdvanceAsync(passed, end, step), token);
        if (time > TimeSpan.Zero) await StepAsync(_reminders.RescheduleAllAsync, token);
    }

    private static async Task StepAsync(Func<CancellationToken, Task> step, CancellationToken token)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(s_stepTimeout);
        try
        {
            await step(limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !token.IsCancellationRequested)
        {
            throw new TimeoutException($"The effects of the time have not happened within {s_stepTimeout}. A group may "
                + "lack a majority, a reminder's grain may hang, or a staged call may keep failing.");
        }
    }

    /// <summary>Skips to the next tick of a reminder, or to the end.</summary>
    /// <returns>The time up to which all ticks are delivered.</returns>
    private async Task<DateTimeOffset> AdvanceAsync(DateTimeOffset passed, DateTimeOffset end, CancellationToken token)
    {
        DateTimeOffset goal = await _reminders.FindNextAsync(passed, token) is { } tick && tick < end ? tick : end;
        // The store's time passes while this runs too, so each skip is counted from the present.
        TimeSpan skip = TimeSpan.FromTicks(Math.Max(0, (goal - _clock.GetUtcNow()).Ticks)) + TimeSkip.Slack;
        List<StateAddress> expiring = await ListExpiringAsync(goal + s_stepTimeout, token);
        await new TimeSkip(ListNodes, skip).RunAsync(token);
        _clock.Skip(skip);
        DateTimeOffset now = _clock.GetUtcNow();
        await ExpireAsync(expiring, token);
        await _reminders.DeliverAsync(passed, now, token);
        await SettleAsync(token);
        return now;
    }

    private IEnumerable<StoreNode> ListNodes() => _silos.SelectMany(silo => silo.GetRequiredService<SiloNodes>().Hosted)
        .Select(node => node.Store).OfType<StoreNode>();

    private async Task<List<StateAddress>> ListExpiringAsync(DateTimeOffset until, CancellationToken token) =>
        _storages is [var silo, ..]
            ? await ExpiryOf(silo.GetRequiredService<SiloStates>()).ListDueAsync(until, token).ToListAsync(token)
            : [];

    private static StateExpiry ExpiryOf(SiloStates states) => new(states.Rows, states.NewExpiryRules());

    /// <param name="expiring">Were listed before the skip, because a silo's own job may remove them first.</param>
    private async Task ExpireAsync(List<StateAddress> expiring, CancellationToken token)
    {
        if (expiring is []) return;
        foreach (IServiceProvider silo in _storages)
        {
            Walk walk = await ExpiryOf(silo.GetRequiredService<SiloStates>()).SweepAsync(_clock.GetUtcNow(), token);
            if (walk.Failure is { } failure) throw new InvalidDataException(failure.Message, failure);
        }
        SiloStates states = _storages[0].GetRequiredService<SiloStates>();
        await Together.AllAsync(expiring.Select(async state =>
        {
            if (await states.Rows.ReadAsync(state, token) is not { Value: not null })
                await states.DeactivateAsync(await states.FindGrainAsync(state, token)).WaitAsync(token);
        }));
    }

    /// <summary>Waits until no staged call is left, and Orleans knows all staged reminders.</summary>
    private async Task SettleAsync(CancellationToken token)
    {
        if (_storages is [var silo, ..])
        {
            CallKeys keys = silo.GetRequiredService<SiloCalls>().Keys;
            var search = new CallSearch(silo.GetStore(), keys, Consistency.Linearizable);
            // A search can miss a call that another one has staged meanwhile, behind the place where it reads.
            for (int emptySearches = 0; emptySearches < 2;)
            {
                emptySearches = await search.ListAsync(token).AnyAsync(token) ? 0 : emptySearches + 1;
                if (emptySearches == 0) await Task.Delay(1, token);
            }
        }
        await _reminders.TellStagedAsync(token);
    }
}
