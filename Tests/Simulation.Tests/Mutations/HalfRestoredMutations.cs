using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests;
using Orleans.Raft.KeyValue.Tests.Repair;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.Mutations;

/// <summary>Nodes fail during a restore, at a moment that a seed draws. Then come stale reads, or a recovery.</summary>
public sealed class HalfRestoredMutations
{
    [Fact]
    public void Detects_a_stale_read_of_a_half_restored_replica() => Mutation.IsFound(
        FaultPoint.StaleReadOfHalfRestoredReplica, "misses a restored row", faults => ForSeeds(faults, store => store.ReadBehind()));

    [Fact]
    public void Detects_a_recovery_that_hides_an_unfinished_restore() => Mutation.IsFound(
        FaultPoint.RecoveryIgnoresRestore, "recovers a half-restored store", faults => ForSeeds(faults, store => store.RecoverUnfinished()));

    [Fact]
    public void A_store_that_has_served_is_recovered_also_from_a_replica_that_missed_the_end_of_its_restore() =>
        ForSeeds(default, store => store.RecoverBehind());

    [Fact]
    public void The_record_of_an_ended_restore_lets_restarted_silos_recover() => ForSeeds(default, store => store.RecoverEnded());

    [Fact]
    public void No_group_is_recovered_while_a_majority_says_that_the_restore_is_unfinished() =>
        new RestoredStore(seed: 1, default, replicas: 1).RecoverBesideRecord();

    [Fact]
    public void A_promoted_standby_never_follows_again_after_a_recovery() => new RestoredStore(seed: 2, default).RecoverPromoted();

    private static void ForSeeds(FaultPoints faults, Action<RestoredStore> run)
    {
        for (int seed = 1; seed <= 12; seed++) run(new RestoredStore(seed, faults));
    }

    private sealed class RestoredStore
    {
        private static readonly BackupRow[] Rows =
            [.. from letter in "0Amz" from number in Enumerable.Range(10, 8) select new BackupRow(default, Bytes.Of($"{letter}{number}"), new byte[9], 7, 0)];

        private readonly ListedBackups _backups = new();
        private readonly int _seed;
        private readonly Random _random;
        private readonly StoreCluster _cluster;
        private readonly NodeName _odd;
        private RestoreKnowledge _known = new(HasSource: true, EndVersion: null);

        public RestoredStore(int seed, FaultPoints faults, int replicas = 3)
        {
            (_seed, _random) = (seed, new Random(seed));
            _cluster = StoreCluster.Start(new StoreClusterOptions
            {
                Seed = (ulong)seed, Groups = 3, Faults = faults,
                Controller = new ControllerOptions { Placement = new PlacementOptions { ReplicaCount = replicas } },
                Engine = _ => seed % 2 == 0 ? StoreEngine.Disk : StoreEngine.Memory,
                PerNode = node => _backups.GiveTo(node) with { GetRestore = () => _known, ReplicationFactor = replicas },
            });
            _cluster.Run(() => _cluster.CreateClient().GetFormatsAsync());
            _odd = _cluster.Names[_random.Next(3)];
        }

        private IEnumerable<NodeName> Others => _cluster.Names.Where(name => name != _odd);

        public void ReadBehind()
        {
            RestoreWithoutOne();
            _cluster.StartNode(_odd);
            for (int round = 0; round < 40; round++)
            {
                Assert.False(ReadOddNode().Contains(AnswerStatus.NotFound), $"With seed {_seed}, a stale read misses a restored row");
                _cluster.RunFor(Seconds(0.0005 * round * round));
            }
            _cluster.Crash(Others);
            Assert.True(ReadOddNode().Count == Rows.Length, $"With seed {_seed}, a whole replica needs a majority for stale reads");
        }

        public void RecoverUnfinished()
        {
            // The survivor may also miss the record, or the rows.
            if (_random.Next(3) == 0) _cluster.CrashNode(_odd);
            _cluster.Run(() => LoadAsync(Rows[.._random.Next(1, Rows.Length)]));
            _cluster.Crash(Others);
            bool isEmpty = !_cluster.Nodes.ContainsKey(_odd);
            if (isEmpty) _cluster.StartNode(_odd);

            AdministrationAnswer answer = _cluster.Follow(new RecoverRequest(null));
            Assert.True(answer.Recovery is null, $"With seed {_seed}, the cluster recovers a half-restored store");
            Assert.Contains("on silos without RestoreFrom", answer.Text);
            Assert.Equal(answer.Text, _cluster.Follow(new RecoverRequest(GroupId.Meta)).Text);

            _known = _known with { HasSource = false };
            Assert.Contains(isEmpty ? "which has 0 keys" : "ANY group may lack rows", _cluster.Recover());
            Assert.Null(ReadRecord());
        }

        public void RecoverBesideRecord()
        {
            _cluster.Run(() => LoadAsync(Rows));
            _cluster.CrashNode(_cluster.Leader());
            _known = _known with { HasSource = false };

            Assert.StartsWith("This cluster has not finished its restore", _cluster.Follow(new RecoverRequest(null)).Text);
        }

        public void RecoverBehind()
        {
            RestoreWithoutOne();
            _cluster.Crash(Others);
            _cluster.StartNode(_odd);

            string plan = _cluster.Recover();

            KvClient client = _cluster.CreateClient();
            if (Rows.Any(row => _cluster.Get(client, Bytes.Text(row.Key.Span)) is null)) Assert.Contains("rows of the backup may be missing", plan);
            Assert.True(ReadRecord() is { HasEnded: true } ended && ended.EndVersion == _known.EndVersion, $"With seed {_seed}, the restore's end is lost");
        }

        public void RecoverPromoted()
        {
            KvClient client = _cluster.CreateClient();
            var alone = new RestoreAgreement(hasSource: true, () => Task.FromResult<SiloStance[]>([]));
            StandbyRecord following = _cluster.Run(() => StandbyControl.EnlistAsync(client, alone, default));
            _cluster.RunFor(Seconds(1));
            _cluster.Crash(Others);
            _known = _known with { EndVersion = 1L << 50 };

            Assert.Contains("Remove Follow", _cluster.Recover());

            Assert.Contains("cannot become a standby", Refusal());
            // As if the standby's record were in a group that has kept its majority.
            _cluster.Run(() => BackupRecords.Standby.WriteAsync(client, following, default));
            Assert.Contains("a recovery has ended this standby", Refusal());

            string Refusal() => Assert.Throws<BackupException>(() => _cluster.Run(() => StandbyControl.EnlistAsync(client, alone, default))).Message;
        }

        public void RecoverEnded()
        {
            _cluster.Run(RestoreAsync);
            _cluster.RunFor(Seconds(1));
            _cluster.Crash(Others);
            _known = _known with { EndVersion = null };

            Assert.DoesNotContain("backup", _cluster.Recover());
            Assert.True(ReadRecord()!.HasEnded);
        }

        private void RestoreWithoutOne()
        {
            _backups.Latency = _ => _cluster.Time.AfterAsync(Seconds(0.05));
            Running<bool> restore = _cluster.Begin(RestoreAsync);
            int frames = _random.Next(200);
            _cluster.Network.Observed = (_, _, _) => frames--;
            _cluster.RunUntil(() => frames < 0, Seconds(60), "the node fails");
            _cluster.CrashNode(_odd);
            _cluster.RunUntil(() => restore.HasEnded, Seconds(120), "the restore has ended");
            Assert.Null(restore.Failure);
        }

        private async Task RestoreAsync()
        {
            var ended = new RestoreRecord(null, await LoadAsync(Rows), HasEnded: true);
            await BackupRecords.Restore.WriteAsync(_cluster.CreateClient(), ended, default);
            _known = _known with { EndVersion = ended.EndVersion };
        }

        private async Task<long> LoadAsync(BackupRow[] rows)
        {
            KvClient client = _cluster.CreateClient();
            await BackupRecords.Restore.WriteAsync(client, new RestoreRecord(null, 0, HasEnded: false), default);
            var restore = new ClusterRestore(client, _backups.Add(new ListedBackup("first", rows)))
            {
                Filler = new GroupFiller(client, _ => Task.CompletedTask) { PartBytes = 1 << 20 },
            };
            long baseVersion = await restore.PrepareAsync(default);
            await restore.FillAsync(baseVersion, progress: null, default);
            return baseVersion;
        }

        private RestoreRecord? ReadRecord() => _cluster.Run(() => BackupRecords.Restore.ReadAsync(_cluster.CreateClient(), default)).Record;

        /// <summary>The answers that the node gives itself.</summary>
        private List<AnswerStatus> ReadOddNode()
        {
            List<AnswerStatus> answers = [];
            foreach (Replica replica in _cluster.Nodes.GetValueOrDefault(_odd)?.Replicas.Where(one => one.Group != GroupId.Meta) ?? [])
            {
                var reads = new ReadBatchWriter();
                foreach (BackupRow row in Rows) reads.AddGet(row.Family, row.Key.Span);
                GroupReply reply = _cluster.Execute(replica, new GroupRequest(RequestKind.StaleRead, reads.ToArray()));
                if (reply.Status == GroupReplyStatus.Answered) answers.AddRange(OperationAnswer.ReadAll(reply.Answers.Span).Select(one => one.Status));
            }
            return answers.FindAll(status => status != AnswerStatus.WrongRange);
        }
    }
}
