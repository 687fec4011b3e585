using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>Silos with and without a source start on a new store, in an order that a seed draws.</summary>
public sealed class RestoreAgreementMutations
{
    [Fact]
    public void Detects_a_restore_beside_a_silo_that_serves_but_did_not_answer() => Mutation.IsFound(
        FaultPoint.RestoreIgnoresMissingAnswers, "is restored while a silo serves it", faults =>
        {
            NewStore[] stores = [.. Enumerable.Range(1, 2000).Select(seed => new NewStore(seed, faults))];
            foreach (NewStore store in stores) new DeterministicScheduler().Run(store.RunAsync);
            Assert.InRange(stores.Count(store => store.IsRestored), 500, 1500);
        });

    /// <summary>A silo knows the silos that joined before it, and only some of the later ones. Answers are late or lost.</summary>
    private sealed class NewStore(int seed, FaultPoints faults)
    {
        private const int Attempts = 6;

        private readonly Random _random = new(seed);
        private readonly List<RestoreAgreement> _members = [];
        private bool _isServed;

        public bool IsRestored { get; private set; }

        public async Task RunAsync()
        {
            await Task.WhenAll(Enumerable.Range(0, _random.Next(2, 6)).Select(number => StartSiloAsync(hasSource: number % 2 == 0)));
            Assert.False(IsRestored && _isServed, $"With seed {seed}, the store is restored while a silo serves it");
        }

        private async Task StartSiloAsync(bool hasSource)
        {
            await PauseAsync(40);
            RestoreAgreement? self = null;
            _members.Add(self = new(hasSource, () => AskOthersAsync(self!), faults));
            for (int attempt = _random.Next(Attempts); attempt < Attempts && !IsRestored; attempt++)
            {
                if (hasSource) await TryRestoreAsync(self);
                else if (await TryServeAsync(self))
                {
                    self.Vouch(endVersion: 0);
                    _isServed = true;
                    return;
                }
            }
            _members.Remove(self);
        }

        /// <summary>In a third of the attempts, the record's group has no majority.</summary>
        private async Task<bool> TryServeAsync(RestoreAgreement self) => _random.Next(3) == 0
            ? await self.TryServeAsync(new ServedProof(() => [], () => throw new UnavailableException("no replica answers"), KeyRange.All))
            : await self.WhyWaitAsync(ReadRecordAsync, ReadRecordAsync) is null && !await ReadRecordAsync();

        private async Task TryRestoreAsync(RestoreAgreement self)
        {
            try
            {
                if (!await self.MayFillAsync("RestoreFrom", ReadRecordAsync)) return;
            }
            catch (Exception refusal) when (refusal is BackupException or UnavailableException)
            {
                return;
            }
            await PauseAsync(20);
            IsRestored = true;
        }

        private async Task<bool> ReadRecordAsync()
        {
            await PauseAsync(4);
            return IsRestored;
        }

        private Task<SiloStance[]> AskOthersAsync(RestoreAgreement self) => Task.WhenAll(
            _members.Take(_random.Next(_members.IndexOf(self), _members.Count) + 1).Where(other => other != self).Select(async other =>
            {
                await PauseAsync(4);
                RestoreStance stance = _random.Next(4) == 0 ? RestoreStance.NoAnswer : other.Stance;
                await PauseAsync(4);
                return new SiloStance("another silo", stance);
            }));

        private async Task PauseAsync(int mostSteps)
        {
            for (int steps = _random.Next(mostSteps); steps > 0; steps--) await Task.Yield();
        }
    }
}
