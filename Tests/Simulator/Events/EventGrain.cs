using Orleans.Raft.Extensions;

namespace Orleans.Raft.Simulator;

/// <summary>
/// An event-sourced grain that always has two activations, as after a split of the cluster. Both append, take snapshots,
/// truncate and clear.
/// </summary>
internal sealed class EventGrain(EventWorld world, Random random)
{
    public const int Rivals = 2;

    private static readonly string s_prefix = ProviderKeys.Prefix("events", "app", "Default", "account");

    private readonly LogModel _model = new(s_prefix, world.Violation);
    private readonly SimulatedActivation?[] _rivals = new SimulatedActivation?[Rivals];

    public static string[] AllWork { get; } =
        ["appends", "refused appends", "repeated appends", "loaded snapshots", "cleared logs"];

    /// <summary>Keys at which a split parts the head, the events, a snapshot and its shape.</summary>
    public static IEnumerable<string> SplitKeys =>
        [$"{s_prefix}log/", $"{s_prefix}log/00000000/00000008", $"{s_prefix}snapshot/00000000/"];

    public Task CallAsync(int rival)
    {
        // The head remembers only so many writers, which no real grain uses up while one of them waits for an answer.
        if (_rivals[rival] is not { HasDied: false } || (random.Next(8) == 0 && _model.OpenAppends == 0))
        {
            _rivals[rival]?.End();
            _rivals[rival] = Activate();
        }
        return _rivals[rival]!.CallAsync();
    }

    /// <summary>A new activation must reach the end of the log. All faults must have ended.</summary>
    public async Task CheckEndAsync()
    {
        for (SimulatedActivation last = Activate(); !last.IsCaughtUp; await last.CallAsync())
            await world.Silos[0].Runtime.DelayAsync(TimeSpan.FromMilliseconds(200), default);
    }

    private SimulatedActivation Activate() => new(world, _model, world.Silos[random.Next(world.Silos.Count)], random);
}
