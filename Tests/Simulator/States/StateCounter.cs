using System.Buffers.Text;
using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Simulator;

/// <summary>Counts the states of an index, or reads its highest ones, and compares that with all values that they had meanwhile.</summary>
internal sealed class StateCounter(StateWorld world, Random random)
{
    public Task QueryAsync() => world.Silos[random.Next(world.Silos.Length)].TryAsync(async rows =>
    {
        Dictionary<SimulatedGrain, List<Person?>> had = world.Grains.ToDictionary(grain => grain, grain => grain.Possible.ToList());
        var values = new ValueRange(random.Next(3) == 0 ? "b"u8.ToArray() : [], "~"u8.ToArray(), FindsOne: false, Limit: random.Next(2, 14))
        {
            IsReversed = random.Next(2) == 0,
        };
        QueryPage<FoundState<Person>>? page;
        foreach (SimulatedGrain grain in world.Grains) grain.Writing += NoteWrite;
        try
        {
            page = await StateQuerier.AnswerAsync(rows, Person.ByTeam, values, new QueryStep(After: null) { Counts = !values.IsReversed });
        }
        finally
        {
            foreach (SimulatedGrain grain in world.Grains) grain.Writing -= NoteWrite;
        }
        if (page?.Count is { } count) CheckCount(count, values, had);
        else if (page is not null) CheckHighest(page, values, had);

        void NoteWrite(StateAddress address, Person? next) => had.Single(one => one.Key.Address == address).Value.Add(next);
    });

    private static bool Matches(ValueRange values, Person? person) => person is not null && values.Contains(Encoding.ASCII.GetBytes(person.Team));

    private static bool Stays(ValueRange values, Person? person) => person is { LifeMilliseconds: 0 } && Matches(values, person);

    private static byte[] PlaceOf(Person person, StateAddress address) =>
        new StoredIndex(1, Person.ByTeam, []).EntryOf(person.ValuesOf(Person.ByTeam)[0], address);

    private void CheckCount(long count, ValueRange values, Dictionary<SimulatedGrain, List<Person?>> had)
    {
        int least = had.Values.Count(all => all.TrueForAll(person => Stays(values, person)));
        int most = had.Values.Count(all => all.Exists(person => Matches(values, person)));
        if (count < least || count > most) world.Violation($"{least} to {most} states have matched during a count, which says {count}");
        world.Count("state counts");
    }

    private void CheckHighest(QueryPage<FoundState<Person>> page, ValueRange values, Dictionary<SimulatedGrain, List<Person?>> had)
    {
        byte[] last = Base64Url.DecodeFromChars(page.Next);
        foreach ((SimulatedGrain grain, List<Person?> all) in had)
        {
            if (all.TrueForAll(person => Stays(values, person) && PlaceOf(person!, grain.Address).AsSpan().SequenceCompareTo(last) >= 0)
                && page.Hits.Count(hit => hit.State.Address.Path == grain.Address.Path) != 1)
                world.Violation($"the state {grain.Address} was among the highest throughout a query, and did not come once");
        }
        string[] teams = Array.ConvertAll(page.Hits, hit => hit.State.State.Team);
        if (teams.Length > values.Limit || !teams.SequenceEqual(teams.OrderDescending(StringComparer.Ordinal)))
            world.Violation($"a page of {values.Limit} states in reverse order has {string.Join(' ', teams)}");
        world.Count("reversed pages");
    }
}
