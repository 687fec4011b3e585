using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>A store's life stops at a step that a seed draws. Then silos without a source start, and find no majority.</summary>
public sealed class ServedProofMutations
{
    [Fact]
    public void Detects_a_silo_that_takes_restored_rows_for_an_application_s() => Mutation.IsFound(
        FaultPoint.RestoredRowsCountAsServed, "serves a store whose restore has not ended", faults =>
        {
            StoppedStore[] stores = [.. Enumerable.Range(1, 4000).Select(seed => new StoppedStore(seed, faults))];
            foreach (StoppedStore store in stores) new DeterministicScheduler().Run(store.RunAsync);
            Assert.InRange(stores.Count(store => store.IsServed), 800, 3200);
        });

    /// <summary>Each silo has replicas of some groups, and each replica is behind by some steps.</summary>
    private sealed class StoppedStore(int seed, FaultPoints faults)
    {
        private const string RecordKey = "~orleans/backup/restore";
        private const string LockKey = "~orleans/locks/restore";
        private const long BaseVersion = 1_800_000_000_000_000;

        private static readonly string[] DataKeys = ["a", "x", "~orleans/grains/1", "~orleans/reminders/1"];
        private static readonly string[] Borders = ["m", "~", "~orleans/backup/s", "~orleans/c", "~orleans/h", "~orleans/m"];

        private readonly Random _random = new(seed);
        private readonly List<RestoreAgreement> _silos = [];
        private Step[] _steps = [];

        public bool IsServed { get; private set; }

        public async Task RunAsync()
        {
            string[] borders = ["", .. Borders.Where(_ => _random.Next(2) == 0), ""];
            KeyRange[] groups = [.. borders.Zip(borders.Skip(1), KeyRange.Between)];
            bool isRestored = _random.Next(3) > 0;
            _steps = [.. Live(isRestored).Take(_random.Next(1, 16))];
            for (int silo = 0; silo < 3; silo++) IsServed |= await StartSiloAsync(groups, isWhole: false);
            bool mayServe = !isRestored || _steps.Any(step => step.Record is { HasEnded: true });
            Assert.False(IsServed && !mayServe, $"With seed {seed}, a silo serves a store whose restore has not ended");
            Assert.True(await StartSiloAsync(groups, isWhole: true) == mayServe,
                $"With seed {seed}, a silo with all rows waits in vain, or serves a store whose restore has not ended");
            Assert.True(faults.Has(FaultPoint.RestoredRowsCountAsServed)
                || _silos.TrueForAll(silo => silo.Stance != RestoreStance.Vouches || silo.EndVersion == (isRestored ? BaseVersion + Operation.RestoreVersions : 0)),
                $"With seed {seed}, a silo serves with a wrong end version");
        }

        private static Step[] Live(bool isRestored)
        {
            Step[] rows = [.. DataKeys.Select(key => new Step(key))];
            return !isRestored ? rows :
            [
                new(RecordKey, new RestoreRecord(null, 0, HasEnded: false)), new("~orleans/backup/standby"), new(LockKey), new(Key: null),
                .. rows, new(RecordKey, new RestoreRecord(null, BaseVersion, HasEnded: true)), .. rows,
            ];
        }

        private Task<bool> StartSiloAsync(KeyRange[] groups, bool isWhole)
        {
            (KeyRange Range, Step[] Applied)[] here = [.. groups.Where(_ => isWhole || _random.Next(2) == 0)
                .Select(range => (range, isWhole ? _steps : Behind()))];
            Step[]? asked = isWhole ? _steps : _random.Next(2) == 0 ? Behind() : null;
            var proof = new ServedProof(
                () => here.Select(replica => new ServedProof.LocalReplica(
                    new GroupDescriptor(new(1), replica.Range.Start.ToArray(), replica.Range.End.ToArray(), 1, 1, []),
                    replica.Applied.Any(step => Has(replica.Range, step.Key)), replica.Applied.Any(step => step.Key is null) ? BaseVersion : 9,
                    () => Task.FromResult(replica.Applied.All(step => step.Record is null)))),
                () => Task.FromResult((asked ?? throw new UnavailableException("no replica answers")).LastOrDefault(step => step.Record is not null)?.Record),
                KeyRange.Prefix("~orleans/locks/"), faults);
            SiloStance[] others = [.. _silos.Select(other => new SiloStance("another silo", other.Stance, other.EndVersion))];
            _silos.Add(new RestoreAgreement(hasSource: false, () => Task.FromResult(others)));
            return _silos[^1].TryServeAsync(proof);
        }

        private static bool Has(KeyRange range, string? key) => key is not null && range.Contains(System.Text.Encoding.ASCII.GetBytes(key));

        private Step[] Behind() => _steps[.._random.Next(_steps.Length + 1)];

        /// <param name="Key">The row that is written; null if all groups' versions are raised.</param>
        private sealed record Step(string? Key, RestoreRecord? Record = null);
    }
}
