using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Runs the rules of closing through random restarts, lost disks and waits. Every two silos that run must be
/// able to talk. Once all have closed, none opens again. In the end, the cluster must be closed.
/// </summary>
public sealed class ClosingModelTests
{
    private static readonly SharedKey s_key = SharedKey.Of(new SecretText(ClosedCluster.Secret), isSecret: true);

    [Fact]
    public void A_cluster_closes_without_cutting_off_a_silo_and_stays_closed() => Assert.Null(FindFault(bug: null));

    [Theory]
    [InlineData("overlooks a silo without the secret")]
    [InlineData("a new directory begins open")]
    [InlineData("forgets that it has closed")]
    public void A_deliberate_bug_is_found(string bug) => Assert.NotNull(FindFault(bug));

    private static string? FindFault(string? bug) => Enumerable.Range(Effort.Seed % 1_000_000, 200)
        .Select(seed => new Model(new Random(seed), bug).Run() is { } fault ? $"seed {seed}: {fault}" : null)
        .FirstOrDefault(fault => fault is not null);

    /// <param name="Tls">Null while the silo has no secret.</param>
    private sealed record Silo(ClusterTls? Tls)
    {
        public bool IsOpen => Tls?.AllowsPlain ?? true;

        public Exposure Exposure => IsOpen ? Exposure.Open
            : Tls!.Closing.Value == Closing.Closed ? Exposure.Closed : Exposure.Undecided;
    }

    private sealed class Model(Random random, string? bug)
    {
        private readonly Silo[] _silos = [new(null), new(null), new(null)];
        private readonly bool _hasPlainClient = random.Next(2) == 0;
        private bool _wasClosed;
        private TimeSpan _readyFor;

        public string? Run()
        {
            for (int step = 0; step < 60; step++)
            {
                int i = random.Next(_silos.Length);
                switch (random.Next(5))
                {
                    case 0 or 1: Start(i, _silos[i].Exposure); break;
                    // A silo without a directory needs another one with the secret, which tells it that all is open.
                    case 2 when _silos.Where((_, other) => other != i).Any(silo => silo.Tls is not null):
                        Start(i, null); break;
                    default: Wait(i, random.Next(2) == 0 ? TimeSpan.FromMinutes(2) : TimeSpan.FromHours(9)); break;
                }
                if (Check() is { } fault) return $"step {step}: {fault}";
            }
            for (int i = 0; i < _silos.Length; i++) Start(i, _silos[i].Exposure);
            Wait(0, ClosingRules.Grace);
            return Check() ?? (_silos.Any(silo => silo.IsOpen) ? "the cluster stays open" : null);
        }

        private string? Check()
        {
            bool isClosed = _silos.All(silo => !silo.IsOpen);
            if (_wasClosed && !isClosed) return "the cluster is open again";
            _wasClosed = isClosed;
            return _silos.Any(silo => silo.Tls is null) && _silos.Any(silo => !silo.IsOpen)
                ? "two silos cannot talk" : null;
        }

        private void Start(int i, Exposure? before)
        {
            if ((bug, before) is ("a new directory begins open", null)
                or ("forgets that it has closed", Exposure.Closed))
                before = Exposure.Open;
            var tls = new ClusterTls(null, () => [s_key], ClosingRules.AtStart(before, isLoopback: false));
            _silos[i] = new Silo(tls);
            // Its ports are open before it has talked to the others.
            if (_wasClosed && tls.AllowsPlain) return;
            foreach (ClusterTls other in _silos.Select(silo => silo.Tls).OfType<ClusterTls>())
            {
                tls.Closing.Follow(other.Closing.Value);
                other.Closing.Follow(tls.Closing.Value);
            }
        }

        private void Wait(int i, TimeSpan time)
        {
            if (_silos[i].Tls is not { } tls) return;
            SecretReport[] reports =
                [.. _silos.Select(silo => new SecretReport("silo", silo.Tls is null ? [] : [s_key.Id])
            {
                IsOpen = silo.IsOpen,
                PlainCallers = _hasPlainClient ? ["a client"] : [],
            })];
            if (bug == "overlooks a silo without the secret")
                reports = Array.FindAll(reports, report => report.Secrets is not []);
            bool isReady = ClosingRules.IsReady(reports, s_key.Id);
            _readyFor = isReady ? _readyFor + time : TimeSpan.Zero;
            if (ClosingRules.Closes(reports, s_key.Id, isReady ? _readyFor : null, time))
                tls.Closing.Follow(Closing.Closed);
            if (tls.Closing.Value != Closing.Closed) return;
            foreach (Silo silo in _silos) silo.Tls?.Closing.Follow(Closing.Closed);
        }
    }
}
