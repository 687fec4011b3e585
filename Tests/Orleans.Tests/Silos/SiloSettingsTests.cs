using Microsoft.Extensions.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

public sealed class SiloSettingsTests
{
    [Theory]
    [InlineData("--no-fsync", "true")]
    [InlineData("--no-fsync=true", "true")]
    [InlineData("--no-fsync=false", "false")]
    [InlineData("--verbose", null)]
    public void The_command_line_sets_no_fsync_to_true_or_false(string argument, string? expected)
    {
        var arguments = new SiloArguments();
        string? said = arguments.Read(arguments.Root.Parse([argument]))
            .FirstOrDefault(setting => setting.Key.EndsWith(":NoFsync", StringComparison.Ordinal)).Value;
        Assert.Equal(expected, said);
    }

    [Fact]
    public void Only_the_name_is_required()
    {
        SiloSettings settings = Read(out _, ("Name", "silo-2"))!;
        Assert.Equal("silo-2", settings.Name.Value);
        Assert.Equal(["silo-1", "silo-2", "silo-3"], settings.Formation.Nodes.Select(n => n.Value));
        Assert.Equal((11111, 30000), (settings.Shared.SiloPort, settings.Shared.GatewayPort));
        OrleansRaftOptions store = settings.ApplyToStore();
        Assert.Equal((32 << 20, 32L << 20), (store.LogSegmentBytes, store.Replica.SnapshotLogBytes));
        Assert.False(settings.Own.NoFsync);
        Assert.Equal((false, ""), (settings.Formation.Joins, store.Zone));
        Assert.Equal(new ControllerOptions { SelfRepair = new() }, store.Controller);
        Assert.Equal(Path.Combine("./data", "membership.json"), settings.Own.MembershipFile);
    }

    [Fact]
    public void A_silo_that_joins_has_a_name_of_its_own()
    {
        SiloSettings settings = Read(out _, ("Name", "silo-4"), ("Join", "true"), ("Zone", "rack 2"))!;
        Assert.Equal((true, "rack 2"), (settings.Formation.Joins, settings.ApplyToStore().Zone));
        Assert.DoesNotContain(settings.Name, settings.Formation.Nodes);
        Assert.Null(Read(out IReadOnlyList<string> problems, ("Name", "silo-3"), ("Join", "true")));
        Assert.StartsWith("OrleansRaft:Name (--name) is 'silo-3'; it must be a name other than", problems[0]);
        Assert.Null(Read(out problems, ("Name", ""), ("Join", "true")));
        Assert.StartsWith("OrleansRaft:Name (--name) is ''; it must be a name other than", problems[0]);
    }

    [Fact]
    public void The_options_of_the_controller_are_read()
    {
        SiloSettings settings = Read(out _, ("Name", "silo-1"), ("Replicas", "5"), ("SplitSize", "8"), ("MergeSize", "4"),
            ("GoneAfter", "60"), ("Moves", "2"), ("NoBalance", "true"))!;
        ControllerOptions controller = settings.ApplyToStore().Controller;
        PlacementOptions placement = controller.Placement;
        Assert.Equal((5, 8L << 20, 4L << 20, TimeSpan.FromMinutes(1), 2), (placement.ReplicaCount, placement.SplitBytes,
            placement.MergeBytes, placement.GoneAfter, placement.MaxMoves));
        Assert.False(controller.IsBalanceOn);
        Assert.Empty(controller.Validate());
        Assert.Null(Read(out IReadOnlyList<string> problems, ("Name", "silo-1"), ("MergeSize", "33")));
        Assert.Equal("OrleansRaft:MergeSize (--merge-size) is '33'; it must be at most half of SplitSize (--split-size).",
            Assert.Single(problems));
    }

    [Fact]
    public void Split_keys_may_hold_any_byte()
    {
        SiloSettings settings = Read(out _, ("Name", "silo-1"), ("SplitAt", @"\\,b,ä,\xff\x00"))!;
        Assert.Equal([[0x5c], [0x62], [0xc3, 0xa4], [0xff, 0x00]], settings.ApplyToStore().SplitKeys!);
    }

    [Theory]
    [InlineData("Name", "silo-9", "--name")]
    [InlineData("Name", "", "--name")]
    [InlineData("Nodes", "silo-1,silo-1", "--nodes")]
    [InlineData("Nodes", "silo-1,,silo-2", "--nodes")]
    [InlineData("SiloPort", "0", "--silo-port")]
    [InlineData("SiloPort", "70000", "--silo-port")]
    [InlineData("SiloPort", "x", "--silo-port")]
    [InlineData("GatewayPort", "11111", "--gateway-port")]
    [InlineData("Groups", "0", "--groups")]
    [InlineData("Groups", "many", "--groups")]
    [InlineData("SplitAt", "b,a", "--split-at")]
    [InlineData("SplitAt", @"a\q", "--split-at")]
    [InlineData("SplitAt", "", "--split-at")]
    [InlineData("Address", "some where", "--address")]
    [InlineData("Address", "", "--address")]
    [InlineData("ListenAny", "perhaps", "--listen-any")]
    [InlineData("HealthPort", "0", "--health-port")]
    [InlineData("HealthPort", "11111", "--health-port")]
    [InlineData("StopWithin", "0", "--stop-within")]
    [InlineData("Otlp", "collector:4318", "--otlp")]
    [InlineData("Clustering", "sqlite", "--clustering")]
    [InlineData("ClusterId", " ", "--cluster-id")]
    [InlineData("Membership", " ", "--membership")]
    [InlineData("Data", " ", "--data")]
    [InlineData("LogSegment", "0", "--log-segment")]
    [InlineData("LogSegment", "1025", "--log-segment")]
    [InlineData("SnapshotAfter", "0", "--snapshot-after")]
    [InlineData("NoFsync", "perhaps", "--no-fsync")]
    [InlineData("Join", "perhaps", "--join")]
    [InlineData("Replicas", "0", "--replicas")]
    [InlineData("Replicas", "10", "--replicas")]
    [InlineData("SplitSize", "0", "--split-size")]
    [InlineData("MergeSize", "-1", "--merge-size")]
    [InlineData("GoneAfter", "4", "--gone-after")]
    [InlineData("Moves", "0", "--moves")]
    [InlineData("NoBalance", "perhaps", "--no-balance")]
    [InlineData("Slots", "", "--slots")]
    [InlineData("Slots", "slots\0.json", "--slots")]
    [InlineData("Slots", "no/such/file.json", "--slots")]
    public void A_validation_error_names_the_key_the_value_and_the_rule(string key, string value, string argument)
    {
        Assert.Null(Read(out IReadOnlyList<string> problems, ("Name", "silo-1"), (key, value)));
        Assert.Contains(problems, p =>
            p.StartsWith($"OrleansRaft:{key} ({argument}) is '{value}'; it must be ", StringComparison.Ordinal));
    }

    [Fact]
    public void Clustering_by_PostgreSQL_needs_a_database()
    {
        Assert.Null(Read(out IReadOnlyList<string> problems, ("Name", "silo-1"), ("Clustering", "postgresql")));
        Assert.Contains("--database", Assert.Single(problems), StringComparison.Ordinal);
        SiloSettings settings = Read(out _, ("Name", "silo-1"), ("Clustering", "postgresql"), ("Database", "Host=db"))!;
        Assert.Equal("Host=db", settings.Own.Database);
        // Unless PostgreSQL clustering is selected, the Database setting is ignored.
        Assert.Null(Read(out _, ("Name", "silo-1"), ("Database", "Host=db"))!.Own.Database);
    }

    [Theory]
    [InlineData("Data", "d/silo-1", "d/silo-1.clustering")]
    [InlineData("DataDirectory", "d/store", "d")]
    public void The_store_and_the_seed_have_fixed_places_in_the_directory(string key, string store, string seed)
    {
        SiloSettings settings = Read(out _, ("Name", "silo-1"), (key, "d"))!;
        Assert.Equal((Path.GetFullPath(store), Path.GetFullPath(seed)),
            (Path.GetFullPath(settings.StoreDirectory), Path.GetFullPath(settings.Shared.DataDirectory)));
    }

    [Fact]
    public void A_problem_names_the_option_of_its_whole_key()
    {
        Read(out IReadOnlyList<string> problems, ("Name", "silo-1"), ("Backup:KeepAll", "x"));
        Assert.StartsWith("OrleansRaft:Backup:KeepAll (--backup-keep-all) is 'x'", Assert.Single(problems));
    }

    [Fact]
    public void Clustering_by_seeds_needs_seeds()
    {
        Read(out IReadOnlyList<string> problems, ("Name", "silo-1"), ("Clustering", "seeds"));
        Assert.StartsWith("OrleansRaft:Seeds (--seeds) is ''", Assert.Single(problems));
    }

    [Fact]
    public void All_problems_are_reported_at_once()
    {
        Read(out IReadOnlyList<string> problems, ("Name", "nobody"), ("SiloPort", "x"), ("Groups", "3"),
            ("SplitAt", "a"));
        Assert.Equal(3, problems.Count);
    }

    private static SiloSettings? Read(out IReadOnlyList<string> problems, params (string Key, string Value)[] given)
    {
        var values = new Dictionary<string, string?>();
        foreach ((string key, string value) in given) values[$"{SiloSettings.Section}:{key}"] = value;
        return SiloSettings.Read(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), out problems);
    }
}
