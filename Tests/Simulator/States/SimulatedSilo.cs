using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>What one build of the application has.</summary>
/// <param name="Rule">The factor of <see cref="Person.LifeBy"/>.</param>
internal sealed record Release(IndexShape[] Indexes, int Rule)
{
    public StateFacts FactsOf(Person? person) =>
        new(Indexes.ToDictionary(index => index, index => person?.ValuesOf(index) ?? []))
        {
            MayExpire = Rule > 0,
            TimeToLive = person?.LifeBy(Rule),
        };
}

/// <summary>A process that runs the real <see cref="StateRows"/>. It forgets what it knew when it starts again.</summary>
internal sealed class SimulatedSilo(ClientProcess process, Func<KvClient, StateRows> open) : IEventSilo
{
    private StateRows? _rows;

    public ClientProcess Process => process;

    public Release Release { get; private set; } = new([], Rule: 0);

    public StateRows Rows => _rows?.Store == process.Client ? _rows : _rows = open(process.Client);

    public IKeyValueStore Store => process.Client;

    public ProviderRuntime Runtime => Rows.Runtime;

    public void Deploy(Release release) => (Release, _rows) = (release, null);

    public static IndexKeeper KeeperOf(StateRows rows, StoredIndex index) =>
        new(rows, index, (_, value) => Person.Decode(value).ValuesOf(index.Shape));

    /// <summary>Makes calls that faults may interrupt.</summary>
    /// <returns>False if they did.</returns>
    public async Task<bool> TryAsync(Func<StateRows, Task> calls)
    {
        StateRows rows = Rows;
        try
        {
            await calls(rows);
            return true;
        }
        catch (Exception failure) when (failure is UnavailableException or OutcomeUnknownException or UpgradeNeededException
            || HasDied(rows))
        {
            return false;
        }
    }

    Task IEventSilo.TryAsync(Func<Task> calls) => TryAsync(_ => calls());

    /// <summary>Whether the process has been killed since it had these rows, so that no answer reaches anybody.</summary>
    public bool HasDied(StateRows rows) => rows.Store != process.Client;
}
