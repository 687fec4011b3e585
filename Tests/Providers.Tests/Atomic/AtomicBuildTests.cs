using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.DurableJobs;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Serialization.Invocation;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Which builds may have atomic methods, and what the next build makes of their receipts.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class AtomicBuildTests(AtomicCluster cluster)
{
    public interface IGood : IGrainWithStringKey
    {
        [Atomic]
        Task Change();
    }

    public interface IPeeking : IGrainWithStringKey
    {
        [AlwaysInterleave]
        Task Peek();
    }

    public interface IPlain
    {
        [AlwaysInterleave]
        Task Peek();
    }

    public interface IInheriting : IGrainWithStringKey, IPlain;

    public interface IFollowing : IGrainWithStringKey
    {
        IAsyncEnumerable<int> Follow();
    }

    public interface IForgetting : IGrainWithStringKey
    {
        [Atomic, OneWay]
        Task Forget();
    }

    /// <summary>The classes are abstract, so that no silo finds them.</summary>
    [Theory]
    [InlineData(typeof(Good), null)]
    [InlineData(typeof(Reentrant), "it has [Reentrant]")]
    [InlineData(typeof(Worker), "it has [StatelessWorker]")]
    [InlineData(typeof(Peeking), "Peek has [AlwaysInterleave]")]
    [InlineData(typeof(PeekingByInheritance), "Peek has [AlwaysInterleave]")]
    [InlineData(typeof(Following), "Follow returns an IAsyncEnumerable")]
    [InlineData(typeof(MarkedReentrant), "it has [Reentrant]")]
    [InlineData(typeof(JobHandler), "it handles durable jobs")]
    [InlineData(typeof(Durable), "a journal")]
    [InlineData(typeof(Forgetting), "Forget has both [Atomic] and [OneWay]")]
    [InlineData(typeof(Misplaced), "Move the attribute to the grain interface")]
    [InlineData(typeof(Foreign), "its state 'a' is in the grain storage 'foreign'")]
    [InlineData(typeof(Transactional), "a transactional state")]
    public void What_cannot_be_atomic_is_refused_with_the_reason(Type grain, string? reason)
    {
        string? problem = new AtomicClasses(cluster.Silo.GetRequiredService<IServiceCollection>(), cluster.Silo).FindProblem(grain);
        if (reason is null) Assert.Null(problem);
        else Assert.Contains(reason, problem);
    }

    [Fact]
    public async Task A_silo_with_such_a_class_does_not_start()
    {
        await using var refused = SharedCluster.Build(1, silo => silo.AddMemoryGrainStorage(AtomicCluster.Storage), _ => { });
        Assert.Contains($"{typeof(WalletGrain)} cannot have atomic methods", $"{await Record.ExceptionAsync(refused.DeployAsync)}");
    }

    [Fact]
    public async Task A_build_without_the_attribute_refuses_a_call_that_could_be_repeated()
    {
        IWalletGrain wallet = cluster.NewWallet();
        IInvokable? plain = null;
        cluster.NextCall[wallet.GetGrainId()] = call =>
        {
            plain = cluster.Silo.GetRequiredService<Serialization.DeepCopier>().Copy(call.Request);
            return call.Invoke();
        };
        await wallet.View();
        var envelope = new AtomicEnvelope { Call = plain!, Id = "a", IsRepeat = true };
        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(async () => await cluster.Client.ServiceProvider
            .GetRequiredService<IGrainReferenceRuntime>().InvokeMethodAsync<object>((GrainReference)wallet, envelope, default));
        Assert.Equal(AtomicVerdict.NotAtomic, AtomicEnvelope.TakeVerdict(refusal));
    }

    [Fact]
    public async Task After_such_a_refusal_a_first_attempt_is_sent_as_an_ordinary_call_unless_it_is_named()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await cluster.RequireNoReceiptAsync(wallet, async () =>
        {
            cluster.NextCall[wallet.GetGrainId()] = Refuse;
            Assert.Equal(1, await wallet.Add(1));
        });
        Assert.Equal((1, 0), await cluster.ReadStoredAsync(wallet));
        cluster.NextCall[wallet.GetGrainId()] = Refuse;
        await Assert.ThrowsAsync<InvalidOperationException>(() => AtomicCall.Named("a", () => wallet.Add(1)));

        static Task Refuse(IIncomingGrainCallContext call) =>
            throw AtomicEnvelope.Mark(new InvalidOperationException(), AtomicVerdict.NotAtomic);
    }

    [Fact]
    public async Task A_build_with_other_states_finds_the_receipts_in_the_same_place()
    {
        var first = new StateKind("s", "p", ProviderCluster.NewName(), "first");
        Assert.Equal(first, await new ReceiptPlaces(cluster.Store.ForProviders()).FindAsync(first));
        Assert.Equal(first, await new ReceiptPlaces(cluster.Store.ForProviders()).FindAsync(first with { Name = "added" }));
    }

    [Fact]
    public void Arguments_keep_the_hash_that_the_previous_release_compares()
    {
        byte[] hash = HashOf(new Before.Order("a", 1));
        Assert.Equal(hash, HashOf(new After.Order(Coupon: null, 1, "a")));
        Assert.NotEqual(hash, HashOf(new After.Order("free", 1, "a")));
        Assert.NotEqual(hash, HashOf(new Before.Order("a", 2)));
        Assert.NotEqual(HashOf(cluster.NewWallet()), HashOf(cluster.NewWallet()));
        // Stored receipts have this hash.
        Assert.Equal("6FF06C6EB7EA56CA39C423082FF6AA15", Convert.ToHexString(hash));

        byte[] HashOf(object argument) => FormerFingerprint.Of("Buy", [argument, CancellationToken.None], cluster.Silo);
    }

    [Fact]
    public void A_stored_receipt_opens()
    {
        var receipt = CallReceipt.Decode(default, Convert.FromBase64String("AQEHAggJ"));
        Assert.Equal([[7], [8, 9]], [receipt.Fingerprint, receipt.Outcome]);
        var named =
            CallReceipt.Decode(default, Convert.FromHexString($"010107200809{"05".PadRight(48, '0')}016E616D6532"));
        Assert.Equal((new NameUse(5, IsOpen: true), "0809"), (named.Name, Convert.ToHexString(named.Outcome)));
        Assert.Equal("~orleans/grains/s/p/t/n/4f7/k/named/a%2fb",
            ProviderKeys.Describe(
                CallIdentity.Named(RecordedFormatTests.State.Path, "a/b", null, default, false, default).OwnKey));
        Assert.Equal(RecordedFormatTests.State.Kind, ReceiptPlaces.Decode(default, "\u0001\u0018~orleans/grains/s/p/t/n/"u8.ToArray()));
    }

    public abstract class Good : Grain, IGood
    {
        public Task Change() => Task.CompletedTask;
    }

    [Reentrant]
    public abstract class Reentrant : Good;

    [StatelessWorker]
    public abstract class Worker : Good;

    public abstract class Peeking : Good, IPeeking
    {
        public abstract Task Peek();
    }

    public abstract class PeekingByInheritance : Good, IInheriting
    {
        public abstract Task Peek();
    }

    public abstract class Following : Good, IFollowing
    {
        public abstract IAsyncEnumerable<int> Follow();
    }

    public abstract class JobHandler : Good, IDurableJobHandler
    {
        public abstract Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken);
    }

    [Atomic, Reentrant]
    public abstract class MarkedReentrant : Grain;

    [Atomic]
    public abstract class Durable : global::Orleans.Journaling.DurableGrain;

    public abstract class Forgetting : Grain, IForgetting
    {
        public abstract Task Forget();
    }

    public abstract class Misplaced : Grain, IPeeking
    {
        [Atomic]
        public abstract Task Peek();
    }

#pragma warning disable CA1012 // Only public constructors show a grain's states.
    public abstract class Foreign : Good
    {
        public Foreign([PersistentState("a", "foreign")] IPersistentState<Wallet> state) => _ = state;
    }

    public abstract class Transactional : Good
    {
        public Transactional([TransactionalState("a")] ITransactionalState<Wallet> state) => _ = state;
    }
#pragma warning restore CA1012

    private static class Before
    {
        public sealed record Order(string Item, int Count);
    }

    private static class After
    {
        public sealed record Order(string? Coupon, int Count, string Item);
    }
}
