using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Situations of a continuous backup that random runs rarely or never reach.</summary>
public sealed class ShippingTests
{
    /// <summary>A full backup of A and b in format 3, and a segment that deletes b and puts z.</summary>
    private static readonly (string Name, string Content)[] FormatSample =
    [
        ("log/full/000000000000.seg", """
            T1JBRlRCQUsDAAAA6wAAAEcBAAAotS/9YEcADQcAgg8wIUBJrANyh9zuD1Ij9AYFuo4Az3eKRKkxFHkTr6+YMQzDgIuFlNF0r9TahjBantrK57g3LV8v
            NlmoT3mV4MngbptJYdsoZVT6GXjiGy1FXOH+0AM7abywIVoLmq702kZ4utEQ5jzYmIMD1eqGYZDGVIMGsx63u3el93lQkrgPIWU03RvOuDw190mjra1w
            bSeeaPB0gIVwwGLH7JgTFqvF6mDM7n5nQ1R5ugDrAzZr49CHYowZFCMMUczMiu/eJFcECwBAKOLPjcprdOZtGKifzBssqE1oEhKQD8BsxgVxVi2CkxcA
            AAAOAAAAKLUv/SAOcQAAAAIAAQFBMQACAAEBYjJClaYvCQAAAAAAAAAotS/9IAABAAC//KTP
            """),
        ("log/seconds/000000000/000000000001.seg", """
            T1JBRlRCQUsDAAAAewEAAI0CAAAotS/9YI0BjQsA1phLJDBtnANgxe9sLel7DOl1yGk29yIDd7A41r77e9My+HgoKSiIAz8AQwBCAB0lyLkyv0sSmlMz
            ULMfHNDB9QALc0Cyb/ftKvAu3qWwZX+npH5IxfXscU9H2DYyzWqQGWsZxize3bV/fxKPBJGG9ylJiIr9kFPB05OkZidc7xrDGjA2RtOIi/thMJjGVouO
            wXDb33uSlNMO+EhcowgivT9QcPGFtRKbtWtaWYyxZAPcDgkmXK/8HgGRkwHEBBXXfYcTwVVh29oxcKWgKRePvDskwtWhUto2AYGBBa32fT6SjD2hKIIU
            T88JF9f/nZog5TxVFUUQ6X2Sc3aMEOfaM4KN96cj2M5MXB2qJdmEmVm2KSxhxS3M8i5KW6YVY8sPSOHKrm7hZte53aYs3CSMSwIYAHGgOMQBxzKvyQH7
            slEUPvSCaWmJLWBqN6+jHA8bAhbyIVjYXapmH4UFRmgSCuOGSQCpsoVB8IZ2AGYzLogDigF6VRYAAAANAAAAKLUv/SANaQAAAAAAAQBiAAsAAQF6M1nv
            4csJAAAAAAAAACi1L/0gAAEAAOVoR78=
            """),
    ];

    [Fact]
    public void A_log_of_backup_format_3_is_restored()
    {
        var scene = new Scene();
        foreach ((string name, string content) in FormatSample) scene.Files[name] = Convert.FromBase64String(content);
        Assert.Equal("A=1 z=3", scene.Restore());
    }

    [Fact]
    public void The_first_records_of_the_lineage_are_read()
    {
        const string Id = "\"00000000-0000-0000-0000-000000000007\"";
        const string Origin = $$"""{"Ancestors":[{{Id}}],"Replaces":1,"Backup":{{Id}},"Seeds":"a,b"}""";
        const string Signature = $$"""{"Writer":5,"Number":6,"File":{{Id}}}""";
        byte[] file = Encoding.UTF8.GetBytes($$$"""
            {"Relatives":[{{{Id}}}],"Origin":{{{Origin}}},"Successor":{"Store":{{{Id}}},"IsPromotion":true,
            "End":{"Log":3,"Scheduled":4}},"IsAsked":true,"Answers":2,"IsContested":true}
            """.ReplaceLineEndings(""));
        Assert.Equal(file, LineageRecord.Decode(file)!.Encode());
        Read(BackupRecords.Writers, $$"""{"Latest":[{{Signature}}]}""");
        Read(BackupRecords.Promotion, $$"""{"Id":{{Id}},"Caller":"ada","ChoosesHistory":true}""");
        Read(BackupRecords.Lineage,
            $$"""{"Origin":{{Origin}},"WasRefused":true,"Folder":"f","Missing":"m","Contest":"c","HasStandby":true}""");
        Assert.Equal(6, BackupHead.Decode(Encoding.UTF8.GetBytes($$"""
            {"Id":{{Id}},"Moment":"2027-01-01T00:00:00Z","HighestVersion":1,"Since":null,"SincePath":null,"Signature":{{Signature}}}
            """)).Signature?.Number);

        static void Read<T>(RecordRow<T> row, string json) where T : class
        {
            byte[] stored = [1, .. Encoding.UTF8.GetBytes(json)];
            Assert.Equal(stored, row.Encode(row.Decode(stored)).ToArray());
        }
    }

    [Fact]
    public void Idle_groups_stay_silent_and_nothing_is_written()
    {
        var scene = new Scene(groups: Effort.Of(30, thorough: 1000));
        scene.Write("A", "1");
        scene.Write("B", "expires", TimeSpan.FromHours(1));
        scene.Ship(seconds: 20);
        int files = scene.Files.Count;
        Replica[] replicas = [.. scene.Cluster.Nodes.Values.SelectMany(node => node.Replicas)
            .Where(replica => replica.Group != GroupId.Meta && !replica.State.Descriptor.Contains(StoreRecords.Prefix))];
        EntryId[] before = Array.ConvertAll(replicas, replica => replica.Core.LastEntry);
        for (int second = 0; second < 10; second++)
        {
            scene.Ship(seconds: 1);
            Assert.All(replicas, replica => Assert.True(replica.Core.IsSilent, $"{replica.Group} is awake"));
        }
        Assert.Equal(before, replicas.Select(replica => replica.Core.LastEntry));
        Assert.Equal(files, scene.Files.Count);
        Assert.InRange(scene.Backup.Record!.SecondsAtRisk(scene.Cluster.Time.GetUtcNow())!.Value, 0, 21);
    }

    [Fact]
    public void Shipping_and_merging_go_on_after_a_new_key()
    {
        var scene = new Scene();
        for (int i = 0; i < 40; i++)
        {
            if (i == 8) scene.Key = BackupKey.Parse([0xFF, .. new byte[31]]);
            scene.Write("A", $"{i}");
            scene.Ship(seconds: 1);
        }
        Assert.Equal("A=39", scene.Restore());
        Assert.Contains(scene.Files, file => LogFile.Of(new PlacedFile(file.Key, 1)) is { Kind: LogFileKind.Hour, From: > 24 });
    }

    [Fact]
    public void A_promotion_behind_a_hole_is_refused_once_after_a_demotion()
    {
        var scene = new Scene();
        scene.Write("A", "1");
        scene.Ship(seconds: 3);
        var standby = new Standby(scene, new SimulatedPlace(scene.Files));
        string[] loaded = [.. scene.Files.Keys];
        scene.Write("A", "2");
        scene.Step();
        string lost = scene.Files.Keys.Except(loaded).Single(name => name.Contains("/seconds/", StringComparison.Ordinal));
        scene.Cluster.Run(() => BackupRecords.Retirement.WriteAsync(scene.Client, new RetirementRecord(IsReplaced: false), default));
        while (!scene.Backup.Record!.Log!.IsComplete) scene.Step();
        foreach (string name in scene.Files.Keys.Except(loaded).Where(name => name == lost || !name.Contains("/seconds/", StringComparison.Ordinal)).ToArray())
            scene.Files.Remove(name);

        Assert.Contains("promote again to lose those writes", standby.Promote().Refusal);
        Assert.Equal((true, false), standby.Promote() is var second ? (second.IsPromoted, second.IsComplete) : default);
    }

    [Fact]
    public void A_promotion_that_fails_after_it_has_ended_the_log_is_completed_without_a_new_wish()
    {
        var scene = new Scene();
        scene.Write("A", "1");
        scene.Ship(seconds: 3);
        bool failsAfterWrites = false, isDown = false;
        var standby = new Standby(scene, new SimulatedPlace(scene.Files, (_, _) => isDown = failsAfterWrites,
            () => isDown ? throw new IOException("The destination fails.") : Task.CompletedTask));

        failsAfterWrites = true;
        Assert.Equal((false, null, "The destination fails."), standby.Promote() is var failed ? (failed.IsPromoted, failed.Refusal, failed.Problem) : default);
        (failsAfterWrites, isDown) = (false, false);
        Assert.True(standby.Step().IsPromoted);
    }

    [Fact]
    public void A_committed_transaction_whose_client_has_died_is_shipped_whole() => AbandonCommit(default);

    internal static void AbandonCommit(FaultPoints faults)
    {
        var scene = new Scene(groups: 4, faults);
        scene.Ship(seconds: 3);
        var processes = new ClientProcesses(scene.Cluster);
        KvClient client = processes.Start().Client;
        processes.Trap = (OperationKind.Decide, commit =>
        {
            commit.Process.Stall(TimeSpan.FromMilliseconds(400));
            processes.Trap = (OperationKind.Finish, decided => processes.Kill(decided.Process));
        });
        scene.Cluster.Begin(() => new StoreTransaction(client).Put("!", "1").Put("A", "1").CommitAsync());
        scene.Cluster.RunUntil(() => processes.Trap?.Step == OperationKind.Finish, TimeSpan.FromSeconds(5), "a part is prepared");
        scene.Cluster.RunFor(TimeSpan.FromMilliseconds(200));
        scene.Step();
        scene.Cluster.RunUntil(() => processes.Trap is null, TimeSpan.FromSeconds(5), "the transaction has committed");
        scene.Step();
        Assert.True(scene.Restore() == "!=1 A=1", $"the transaction is torn: {scene.Restore()}");
    }

    /// <summary>A standby that has loaded the scene's log, and takes a step only when it is told to.</summary>
    internal sealed class Standby
    {
        private readonly StoreCluster _cluster;
        private readonly KvClient _client;
        private readonly LogFollower _follower;
        private ulong _wishes;

        public Standby(Scene first, SimulatedPlace place)
        {
            _cluster = StoreCluster.Start(new() { Groups = 1, Beside = first.Cluster, Engine = StoreClusterOptions.InMemory });
            _client = _cluster.CreateClient();
            _cluster.Run(() => StandbyControl.EnlistAsync(
                _client, new(hasSource: true, () => Task.FromResult<SiloStance[]>([])), default));
            _follower = new LogFollower(_client, place, () => null, new StartRestore(_client, _client.Time), first);
            Assert.NotNull(Step().Moment);
        }

        public StandbyRecord Promote()
        {
            _cluster.Run(() => BackupRecords.Promotion.WriteAsync(_client, new BackupWish(LogFile.NewId(0, ++_wishes)), default));
            return Step();
        }

        public StandbyRecord Step() => _cluster.Run(async () =>
        {
            await _follower.StepAsync(default);
            return (await BackupRecords.Standby.ReadAsync(_client, default)).Record!;
        });
    }

    /// <summary>One silo that ships to a destination without faults.</summary>
    internal sealed class Scene : ILogEvents
    {
        public Scene(int groups = 2, FaultPoints faults = default, int keepAllSeconds = 86_400, int keepSeconds = 604_800)
        {
            Cluster = StoreCluster.Start(new() { Groups = groups });
            Client = Cluster.CreateClient();
            Settings = new LogSettings(TimeSpan.Zero, TimeSpan.FromSeconds(keepAllSeconds), TimeSpan.FromSeconds(keepSeconds))
            {
                Merged = (3, 6),
                KeeperPause = TimeSpan.FromSeconds(1),
                MaxRequestBytes = 64 << 10,
                Faults = faults,
            };
            Place = new SimulatedPlace(Files);
            Backup = NewSilo("silo");
        }

        public LogSettings Settings { get; }

        public SimulatedPlace Place { get; }

        public StoreCluster Cluster { get; }

        public KvClient Client { get; }

        public ContinuousBackup Backup { get; set; }

        public SortedDictionary<string, byte[]> Files { get; } = new(StringComparer.Ordinal);

        public BackupKey? Key { get; set; }

        public List<string> Warnings { get; } = [];

        public ContinuousBackup NewSilo(string name) => new(Cluster.CreateClient(), Place, () => Key, Settings, name, this)
        {
            CountActivity = () => IdleClaim.CountEntries(Cluster.Nodes.Values.First().Replicas.Where(replica => replica.Group != GroupId.Meta)),
        };

        public void Write(string key, string value, TimeSpan? timeToLive = null) =>
            Cluster.Run(() => new StoreTransaction(Client).Put(key, value, timeToLive).CommitAsync());

        public void Step() => Cluster.Run(() => Backup.StepAsync(default));

        public void Ship(int seconds)
        {
            for (int second = 0; second < seconds; second++)
            {
                Cluster.RunFor(TimeSpan.FromSeconds(1));
                Step();
            }
        }

        public string Restore() => Cluster.Run(async () =>
        {
            using var source = new BackupSource(Place, Key) { Faults = Settings.Faults };
            BackupFile latest = (await source.OpenLatestAsync(latest: null, Cluster.Time.GetUtcNow(), default))!;
            return string.Join(' ', await latest.ReadAsync(default)
                .Select(row => $"{Encoding.UTF8.GetString(row.Key.Span)}={Encoding.UTF8.GetString(row.Value.Span)}").ToArrayAsync());
        });

        public void Inform(string what)
        {
        }

        public void Warn(string what) => Warnings.Add(what);

        public void NoteProgress(string work, long done, long total)
        {
        }
    }
}
