using static Orleans.Raft.Providers.Tests.Generated.IgnoredFieldTests;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>An older build writes objects with unknown members that getters show, or that private members hold.
/// </summary>
[Collection(nameof(SharedCluster))]
public sealed class GetterAndPrivateMemberTests(SharedCluster cluster)
{
    /// <summary>Json.NET cannot create this class, so it does not take a private member of it for writable.</summary>
    private const string OlderPart = """
        [Immutable, GenerateSerializer] public sealed class Part
        {
            [Id(0)] public int Count { get; set; }
            public Part(int count) => Count = count;
            public Part(Uri other) { }
        }
        """;

    private const string NewerPart = """
        [Immutable, GenerateSerializer] public sealed class Part(int count)
        {
            public Part() : this(0) { }
            [Id(0)] public int Count { get; set; } = count;
            [Id(1)] public int Extra { get; set; }
            [Id(2)] public Part Twin { get; set; }
        }
        """;

    private readonly string _name = $"Getters{Guid.NewGuid():N}";

    [Fact]
    public async Task An_object_that_is_written_without_an_id_keeps_its_unknown_members()
    {
        const string State = """
            [Immutable, GenerateSerializer, JsonObject(ItemReferenceLoopHandling = 0)] public sealed class State
            {
                [Id(0)] private Part Item { get; set; } = new(1);
                public Part Get() => Item;
                public void Replace() => Item = new(1);
            }
            """;
        Release older = Build(OlderPart + State), newer = Build(NewerPart + State);
        dynamic state = Activator.CreateInstance(newer.ResolveType("State"))!;
        state.Get().Extra = 5;
        state.Get().Twin = state.Get();

        dynamic read = (await ChangeAsync(newer, older, (object)state, old => old.Get().Count = 2)).Get();

        Assert.Equal((2, 5), ((int)read.Count, (int)read.Extra));
        Assert.Same((object)read, (object)read.Twin);
        Assert.Equal(0, (int)(await ChangeAsync(newer, older, (object)state, old => old.Replace())).Get().Extra);
    }

    [Fact]
    public async Task An_object_that_a_getter_shows_before_its_private_field_keeps_its_unknown_members()
    {
        string source = StateWith("[Id(0)] private readonly Part _item = new(1); public Part Item => _item;");
        Release older = Build(OlderPart + source), newer = Build(NewerPart + source);
        dynamic state = Activator.CreateInstance(newer.ResolveType("State"))!;
        state.Item.Extra = 5;

        dynamic read = await ChangeAsync(newer, older, (object)state, old => old.Item.Count = 2);

        Assert.Equal((2, 5), ((int)read.Item.Count, (int)read.Item.Extra));
    }

    [Fact]
    public void The_copy_that_a_getter_shows_does_not_replace_the_object_of_a_private_member()
    {
        Release release = Build(OlderPart + StateWith("""
            [Immutable, GenerateSerializer] public sealed class Holder
            {
                [Id(0)] private readonly Part _item = new(1);
                public Part Item => _item;
            }
            [Id(0)] public Holder First = new();
            [Id(1)] public Part Same;
            """));
        dynamic state = Activator.CreateInstance(release.ResolveType("State"))!;
        state.Same = state.First.Item;

        dynamic read = release.Silo.Copy((object)state);

        Assert.Same((object)read.Same, (object)read.First.Item);
    }

    [Fact]
    public async Task A_getter_does_not_replace_the_unknown_member_that_it_shows_in_another_build()
    {
        Release older = Build(NewerPart + StateWith("[Id(0)] public int Visits; public Part Shown => new(Visits);"));
        Release newer = Build(NewerPart + StateWith(
            "[Id(0)] public int Visits; [Id(1)] public Part Best = new(5); public Part Shown => Best;"));
        object state = Activator.CreateInstance(newer.ResolveType("State"))!;

        Assert.Equal(5, (int)(await ChangeAsync(newer, older, state, old => old.Visits = 8)).Best.Count);
    }

    private static string StateWith(string members) =>
        $"[Immutable, GenerateSerializer] public sealed class State {{ {members} }}";

    private Release Build(string source) => new(_name, [source], cluster.Silo);
}
