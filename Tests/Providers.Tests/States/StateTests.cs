using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Three silos with the same rules, used through a client.</summary>
public sealed class StateCluster : IAsyncLifetime
{
    public InProcessTestCluster Cluster { get; } = SharedCluster.Build(3, silo => silo.UseTransactions()
        .AddOrleansRaftTransactionalStateStorage("own")
        .AddStateIndex<User>("email", user => user.Email, unique: true)
        .AddStateIndex<User>("team", user => (user.Team, user.Age))
        .AddStateIndex<User>("tags", user => user.Tags?.Split(' '))
        .AddStateExpiry<User>(user => user.Life), _ => { });

    public Task InitializeAsync() => Cluster.DeployAsync();

    public async Task DisposeAsync() => await Cluster.DisposeAsync();
}

public sealed class StateTests(StateCluster fixture) : IClassFixture<StateCluster>
{
    private readonly string _name = $"{Guid.NewGuid():N}";

    private IClusterClient Client => fixture.Cluster.Client;

    private IGrainStates States => Client.ServiceProvider.GetRequiredService<IGrainStates>();

    private IKeyValueStore Store => Client.ServiceProvider.GetRequiredService<IKeyValueStore>().ForProviders();

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_listing_has_each_state_once_and_goes_on_from_any_place()
    {
        string[] keys =
            [.. Enumerable.Range(0, 4200).Select(n => $"{_name} {n}"), $"{_name}/\u00e9{new string('x', 300)}"];
        foreach (string[] some in keys.Chunk(200))
            await Task.WhenAll(some.Select(key => Client.GetGrain<IStringNote>(key).Write(key)));
        List<StoredState<TextNote>> all = await States.ListAsync<IStringNote, TextNote>("a/string").ToListAsync();
        Assert.Equal(keys.Order(), all.Select(state => $"{state.Id.Key}").Order());
        Assert.All(all, state => Assert.Equal(($"{state.Id.Key}", false), (state.State.Text, state.IsIdShortened)));
        StateAddress first = fixture.Cluster.Silos[0].ServiceProvider.GetRequiredService<SiloStates>()
            .AddressOf("Default", new StateRecord(all[0].Id, "a/string"));
        Assert.Equal($"{(await Store.ReadAsync(first.RowKey))!.Version}", all[0].Version);
        Assert.Equal(all[501..].Select(state => state.Id),
            await States.ListAsync<IStringNote, TextNote>("a/string", all[500].Place).Select(state => state.Id)
                .ToListAsync());
        await Assert.ThrowsAsync<ArgumentException>(
            async () => await States.ListAsync<IStringNote, TextNote>("", "?").ToListAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await Index("none").FindAsync(1));
    }

    [Fact]
    public async Task Queries_see_each_write_and_only_states_that_match()
    {
        await WriteAsync("a", new() { Team = _name, Age = 30, Tags = $"{_name}x {_name}y {_name}x" });
        await WriteAsync("b", new() { Team = _name, Age = -4, Tags = $"{_name}y" });
        await WriteAsync("c", new() { Team = _name, Age = 100 });
        Assert.Equal("b a c", await KeysAsync(Index("team").FindAllAsync(_name)));
        Assert.Equal("b a", await KeysAsync(Index("team").RangeAsync((_name, -4L), (_name, 100.0))));
        string place = (await Index("team").FindAsync((_name, -4)))!.Place;
        Assert.Equal("a c", await KeysAsync(Index("team").FindAllAsync(_name, place)));
        Assert.Contains("only 1 of the 2 items",
            (await Assert.ThrowsAsync<ArgumentException>(() => Index("team").FindAsync(_name))).Message);
        Assert.Null(await Index("team").FindAsync((_name, 31)));
        Assert.Equal(2, await Index("tags").FindAllAsync($"{_name}y").CountAsync());

        await WriteAsync("a", new() { Team = _name, Age = 200, Tags = $"{_name}x" });
        await WriteAsync("c", null);
        Assert.Equal("b a", await KeysAsync(Index("team").FindAllAsync(_name)));
        Assert.Equal("b", await KeysAsync(Index("tags").FindAllAsync($"{_name}y")));
        Assert.StartsWith("OK", await RunAsync("state check team"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3000)]
    public async Task Of_many_grains_that_claim_one_value_exactly_one_gets_it(int length)
    {
        string email = new string('e', length) + _name;
        string[] answers = await Task.WhenAll(
            Enumerable.Range(0, 12).Select(n => Grain($"{n}").Write(new() { Email = email })));
        Assert.Equal(["OK", .. Enumerable.Repeat("email", 11)], answers.Order(StringComparer.Ordinal));
        string winner = $"{Array.IndexOf(answers, "OK")}";
        Assert.Equal(Grain(winner).GetGrainId(), (await Index("email").FindAsync(email))!.Id);

        await WriteAsync(winner, new() { Email = email + "2" });
        Assert.Null(await Index("email").FindAsync(email));
        await WriteAsync("next", new() { Email = email });
        Assert.Equal("next", await KeysAsync(Index("email").FindAllAsync(email)));
    }

    [Fact]
    public async Task An_entry_is_written_only_when_its_value_changes_and_a_check_finds_a_lost_one()
    {
        await WriteAsync("a", new() { Email = _name });
        SiloStates states = fixture.Cluster.Silos[0].ServiceProvider.GetRequiredService<SiloStates>();
        StoredIndex index = (await states.Rows.Catalog.ReadAsync(default)).Indexes.Single(one => one.Shape.IsUnique);
        byte[] entry = [.. index.Entries(states.Rows.Service), .. StoredIndex.KeyOf(IndexValues.Encode(_name))];
        long version = (await Store.ReadAsync(entry))!.Version;
        await WriteAsync("a", new() { Email = _name, Age = 1 });
        Assert.Equal(version, (await Store.ReadAsync(entry))!.Version);

        await Store.DeleteAsync(entry);
        Assert.Contains($"{_name}a differ from its values", await RunAsync("state check email"));
        Assert.Equal("OK", await RunAsync("state rebuild email"));
        await Wait.UntilAsync(async () => !(await RunAsync("state indexes")).Contains("building"));
        Assert.Equal("a", await KeysAsync(Index("email").FindAllAsync(_name)));
        Assert.StartsWith("OK", await RunAsync("state check email"));
        await Wait.UntilAsync(
            async () =>
                await Store.CountAsync(KeyRange.Prefix(StoredIndex.PrefixOf(states.Rows.Service, index.Id))) == 0);
    }

    [Fact]
    public async Task A_state_expires_with_its_entries_and_chunks_and_its_grain_is_told()
    {
        long chunks = await Store.CountAsync(KeyRange.Prefix(ChunkSet.ChunkPrefix));
        await WriteAsync("stays", new() { Life = TimeSpan.FromHours(1), Team = _name });
        await WriteAsync("stays", new() { Life = TimeSpan.FromHours(3), Team = _name });
        await WriteAsync("goes", new() { Life = TimeSpan.FromDays(1), Email = _name });
        await WriteAsync("goes",
            new() { Life = TimeSpan.FromMilliseconds(1), Email = _name, Picture = new('p', 1_500_000) });
        await Wait.UntilAsync(async () => await Index("email").FindAsync(_name) is null);
        Assert.Equal(chunks, await Store.CountAsync(KeyRange.Prefix(ChunkSet.ChunkPrefix)));
        await Wait.UntilAsync(async () => await Grain("goes").Read() is null);

        await WriteAsync("goes", new() { Email = _name });

        SiloStates states = fixture.Cluster.Silos.MaxBy(silo => silo.SiloAddress.Generation)!.ServiceProvider
            .GetRequiredService<SiloStates>();
        var expiry = new StateExpiry(states.Rows, states.NewExpiryRules());
        await expiry.SweepAsync(DateTimeOffset.UtcNow.AddHours(2), default);
        Assert.Equal("stays", await KeysAsync(Index("team").FindAllAsync(_name)));
        await expiry.SweepAsync(DateTimeOffset.UtcNow.AddDays(2), default);
        Assert.NotNull(await Grain("stays").Read());
        // This stands for the end of the timer's time to live.
        StateAddress stays = states.AddressOf("Default", new StateRecord(Grain("stays").GetGrainId(), "profile"));
        await Store.DeleteAsync(ExpiryTimer.KeyOf(stays), ExpiryTimer.Family);
        await expiry.SweepAsync(DateTimeOffset.UtcNow.AddDays(2), default);
        Assert.Equal((null, _name), (await Grain("stays").Read(), (await Grain("goes").Read())!.Email));
        Assert.Equal(0, await Store.CountAsync(KeyRange.Prefix($"{StateDeadline.QueueOf(states.Rows.Service)}0")));
    }

    [Fact]
    public async Task The_shell_shows_changes_and_restores_one_state()
    {
        string user = $"user {_name}a", backup = Path.Combine(Path.GetTempPath(), $"{_name}.bak");
        await WriteAsync("a", new() { Email = _name, Age = 7, Picture = new('p', 1_200_000) });
        await WriteAsync("b", new() { Email = $"{_name}b" });
        Assert.Matches(@"type=user state=profile provider=Default service=\S+ count=\d+ bytes=\d{7}",
            await RunAsync("state types"));
        Assert.Contains($"{_name}a\n", await RunAsync("state list user"));
        Assert.EndsWith("(1 rows)", await RunAsync("state list user --limit 1"));
        Assert.Contains("\"Age\":7", await RunAsync($"state get {user}"));
        Assert.DoesNotContain("ERR", await RunAsync($"backup {backup}"));

        Assert.StartsWith("MISMATCH", await RunAsync($"state put {user} {{}} --if-version 1"));
        Assert.Contains("is not JSON", await RunAsync($"state put {user} {{"));
        Assert.Contains("could not read", await RunAsync($"state put {user} [1]"));
        Assert.Contains("unique index 'email'", await RunAsync($"state put {user} {Json($"{_name}b")}"));
        Assert.Equal("OK", await RunAsync($"state put {user} profile {Json($"{_name}c")}"));
        Assert.Equal("a", await KeysAsync(Index("email").FindAllAsync($"{_name}c")));
        Assert.Equal($"{_name}c", (await Grain("a").Read())!.Email);
        Assert.Equal("OK", await RunAsync($"state del {user}"));
        Assert.Equal(
            ("(nil)", null), (await RunAsync($"state get {user}"), await Index("email").FindAsync($"{_name}c")));

        Assert.Equal("OK", await RunAsync($"state restore {user} --from {backup}"));
        File.Delete(backup);
        Assert.Equal(1_200_000, (await Index("email").FindAsync(_name))!.State.Picture!.Length);
        await WriteAsync("a", await Grain("a").Read() is { Age: 7 } ? null : throw new InvalidDataException());

        static string Json(string email) => $"\"{{\\\"Email\\\":\\\"{email}\\\"}}\"";
    }

    [Fact]
    public async Task The_shell_lists_reminders_by_when_they_are_due()
    {
        var table = fixture.Cluster.Silos[0].ServiceProvider.GetRequiredService<IReminderTable>();
        foreach ((string name, int year) in new[] { ("late", 2991), ("soon", 2990) })
        {
            await table.UpsertRow(new ReminderEntry
            {
                GrainId = GrainId.Create(_name, "a b"),
                ReminderName = name,
                StartAt = new DateTime(year, 1, 2, 0, 0, 0, DateTimeKind.Utc),
                Period = TimeSpan.FromHours(1),
            });
        }
        Assert.Matches(
            $@"^due=2990-01-02T00:00:00Z type={_name} key=a\S+b name=soon period=01:00:00 \S+\n\(1 of 2 rows\)$",
            await RunAsync($"reminders {_name} --limit 1"));
    }

    [Theory]
    [InlineData("kept", "Default")]
    [InlineData("apart", "own")]
    public async Task A_deleted_transactional_state_begins_empty(string state, string provider)
    {
        ITransactionalNote note = state == "kept"
            ? Client.GetGrain<ITransactionalNote>(_name, typeof(TransactionalNote).FullName)
            : Client.GetGrain<ITransactionalNote>(_name, typeof(ApartNote).FullName);
        Assert.Equal("a", await note.Append("a"));
        await Wait.UntilAsync(() => States.TryDeleteTransactionalAsync<TextNote>(note.GetGrainId(), state, provider));
        await Assert.ThrowsAnyAsync<OrleansException>(() => note.Append("lost"));
        string? text = null;
        await Wait.UntilAsync(
            async () => await Record.ExceptionAsync(async () => text = await note.Append("b")) is null);
        Assert.Equal("b", text);
    }

    [Fact]
    public async Task An_edit_with_a_binary_copy_needs_a_silo_that_can_renew_it()
    {
        StateAddress address = fixture.Cluster.Silos[0].ServiceProvider.GetRequiredService<SiloStates>()
            .AddressOf("Default", new StateRecord(GrainId.Create("unknown", _name), "state"));
        await WriteAsync("a", null);
        byte[] edited = """{"$type":"$binary","$value":"AA==","$json":{}}"""u8.ToArray();
        Assert.Contains("$json", (await Assert.ThrowsAsync<AdministrationRefusedException>(
            () => new HandEdits(Store, silos: null).ChangeAsync(address, edited, (_, _) => true, default))).Message);
    }

    private IStateIndex<User> Index(string name) => States.Index<User>(name);

    private IUserGrain Grain(string key) => Client.GetGrain<IUserGrain>(_name + key);

    private async Task WriteAsync(string key, User? user) => Assert.Equal("OK", await Grain(key).Write(user));

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(Client.ServiceProvider, line);

    private async Task<string> KeysAsync(IAsyncEnumerable<StoredState<User>> states) =>
        string.Join(' ', await states.Select(state => $"{state.Id.Key}"[_name.Length..]).ToListAsync());
}
