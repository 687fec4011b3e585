using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Queries a range of an index in tiny pages, each on any silo, and sometimes slowly. A state that matches throughout
/// the query must come exactly once.
/// </summary>
internal sealed class StateQuerier(StateWorld world, Random random)
{
    private const string Never = "~";

    public async Task QueryAsync()
    {
        IndexShape shape = random.Next(3) == 0 ? Person.ByEmail : Person.ByTeam;
        (string first, string before) = shape == Person.ByTeam && random.Next(2) == 0 ? ("b", "e") : ("", Never);
        var values = new ValueRange(Encoding.ASCII.GetBytes(first), Encoding.ASCII.GetBytes(before), FindsOne: false,
            Limit: random.Next(4) == 0 ? 100 : random.Next(1, 4));
        // Every write that can take effect from now on is noted, so the rest of the states match throughout.
        HashSet<StateAddress> steady =
            [.. world.Grains.Where(grain => grain.Possible.All(Stays)).Select(grain => grain.Address)];
        foreach (SimulatedGrain grain in world.Grains) grain.Writing += NoteWrite;
        (List<FoundState<Person>> found, bool isComplete) = await TryRunAsync(shape, values);
        foreach (SimulatedGrain grain in world.Grains) grain.Writing -= NoteWrite;

        foreach (FoundState<Person> state in found.Where(state => !Matches(state.State)))
            world.Violation($"a query for {first}..{before} has found {state.State}");
        if (!isComplete) return;
        foreach (StateAddress address in steady)
        {
            if (found.Count(state => state.Address.Path == address.Path) is not 1 and var times)
                world.Violation(
                    $"the state {address} matched throughout a query of '{shape.Name}', and came {times} times");
        }
        world.Count("exact queries");

        bool Matches(Person person) => values.Contains(person.ValuesOf(shape)[0]);

        bool Stays(Person? person) => person is { LifeMilliseconds: 0 } && Matches(person);

        void NoteWrite(StateAddress address, Person? next)
        {
            if (!Stays(next)) steady.Remove(address);
        }
    }

    /// <returns>The states that came, and whether the query has ended well.</returns>
    private async Task<(List<FoundState<Person>> Found, bool IsComplete)> TryRunAsync(
        IndexShape shape, ValueRange values)
    {
        List<FoundState<Person>> found = [];
        int longestPause = random.Next(3) == 0 ? 600 : 20;
        try
        {
            await foreach (QueryHit<FoundState<Person>> hit in ExactQuery.RunAsync(AskAsync, after: null, default))
            {
                found.Add(hit.State);
                await Task.Delay(TimeSpan.FromMilliseconds(random.Next(1, longestPause)), world.Cluster.Time);
            }
            return (found, true);
        }
        catch (UnavailableException)
        {
            return (found, false);
        }

        async Task<QueryPage<FoundState<Person>>> AskAsync(QueryStep step, CancellationToken token)
        {
            QueryPage<FoundState<Person>>? page = null;
            await world.Silos[random.Next(world.Silos.Length)].TryAsync(
                async rows => page = await AnswerAsync(rows, shape, values, step));
            if (step.Rows is not null && page?.Hits.Length > 0) world.Count("moved states in queries");
            return page ?? throw new UnavailableException("The silo has not answered.");
        }
    }

    /// <returns>Null if the index has been dropped.</returns>
    public static async Task<QueryPage<FoundState<Person>>?> AnswerAsync(
        StateRows rows, IndexShape shape, ValueRange values, QueryStep step)
    {
        try
        {
            return await new IndexReader<Person>(rows, shape, new People(rows, shape), values)
                .AnswerAsync(step, default);
        }
        catch (InvalidOperationException dropped) when (dropped.Message.EndsWith(
            "has been dropped.", StringComparison.Ordinal))
        {
            return null;
        }
    }

    private sealed class People(StateRows rows, IndexShape shape) : IIndexedClass<Person>
    {
        public ValueTask<IndexKeeper?> FindKeeperAsync(StoredIndex index, CancellationToken token) =>
            new(SimulatedSilo.KeeperOf(rows, index));

        public (Person State, byte[][] Values) Read(StateAddress address, ReadOnlyMemory<byte> stored) =>
            Person.Decode(stored) is var person ? (person, person.ValuesOf(shape)) : default;
    }
}
