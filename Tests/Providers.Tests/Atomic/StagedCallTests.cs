using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(AtomicCluster))]
public sealed class StagedCallTests(AtomicCluster cluster)
{
    private readonly IWalletGrain _sender = cluster.NewWallet(), _target = cluster.NewWallet();

    private SiloCalls Calls => cluster.Silo.GetRequiredService<SiloCalls>();

    private IKeyValueStore Store => cluster.Store.ForProviders();

    private DeadCalls Letters => new(Store, Calls.Keys, ProviderRuntime.System);

    [Fact]
    public async Task Two_grains_that_pay_each_other_at_once_do_not_block()
    {
        await Task.WhenAll(_sender.Add(1000), _target.Add(1000));
        await Task.WhenAll(Enumerable.Range(0, 20)
            .SelectMany(_ => (Task[])[PayAsync(_sender, _target, 3), PayAsync(_target, _sender, 5)]));
        await SettleAsync();
        Assert.Equal((1040, 960), ((await _sender.View()).Cash, (await _target.View()).Cash));
        Assert.Equal((960, 0), await cluster.ReadStoredAsync(_target));
    }

    [Fact]
    public async Task A_call_is_delivered_only_if_its_commit_is_stored()
    {
        await Assert.ThrowsAsync<InvalidOperationException>(() => PayAsync(_sender, _target, 1));
        await Assert.ThrowsAsync<StagedConditionException>(() => _sender.DoAsync(own =>
        {
            own.StageCall(_target, other => other.Add(10));
            own.StageKeys(cluster.Store.Transaction().IncrementWithin(ProviderCluster.NewName(), -1, min: 0));
        }));
        // This commit has no state.
        await _sender.DoAsync(own => own.StageCall(_target, other => other.Add(100)));
        await SettleAsync();
        Assert.Equal(100, (await _target.View()).Cash);
    }

    [Fact]
    public async Task A_plain_write_stores_its_calls_and_a_read_drops_them()
    {
        await _sender.DoPlainAsync(async own =>
        {
            own.StageCall(_target, other => other.Add(1));
            await own.Cash.ReadStateAsync();
            own.StageCall(_target, other => other.Add(10));
            await own.Cash.WriteStateAsync();
            await own.Cash.WriteStateAsync();
            // Two commits of one activation are under way at once.
            own.StageCall(_target, other => other.Add(100));
            Task first = own.WriteStatesAsync(own.Cash);
            own.StageCall(_target, other => other.Add(1000));
            await Task.WhenAll(first, own.WriteStatesAsync(own.Savings));
        });
        await SettleAsync();
        Assert.Equal(1110, (await _target.View()).Cash);
    }

    [Fact]
    public async Task After_a_failed_plain_write_only_its_repeat_stores_the_call()
    {
        string stock = ProviderCluster.NewName();
        await _sender.DoPlainAsync(async own =>
        {
            own.StageCall(_target, other => other.Add(1));
            own.StageKeys(cluster.Store.Transaction().IncrementWithin(stock, -1, min: 0));
            await Assert.ThrowsAsync<StagedConditionException>(own.Cash.WriteStateAsync);
            Assert.Throws<InconsistentStateException>(() => own.StageCall(_target, other => other.Add(1)));
            await cluster.Store.PutAsync(stock, "1");
            await own.Cash.WriteStateAsync();
        });
        await SettleAsync();
        Assert.Equal(1, (await _target.View()).Cash);
    }

    [Fact]
    public async Task Calls_keep_their_order_across_activations_and_the_waiting_ones_share_a_commit()
    {
        ConcurrentBag<string?> versions = [];
        await WhileTargetIsBusyAsync(async () =>
        {
            foreach (int number in Enumerable.Range(0, 30))
            {
                await StageAsync(_sender, _target, own =>
                {
                    own.Cash.State.Notes.Add($"{number}");
                    versions.Add(own.Cash.Etag);
                });
                if (number % 10 == 9) await _sender.DoAsync(own => own.DeactivateOnIdle());
            }
        });
        await SettleAsync();
        Assert.Equal(Enumerable.Range(0, 30).Select(number => $"{number}"), await ReadNotesAsync(_target));
        Assert.InRange(versions.Distinct().Count(), 1, 29);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_method_that_reads_its_state_again_loses_no_earlier_call(bool catches)
    {
        await _target.Add(100);
        Guid deposit = WalletScripts.Add(async own =>
        {
            if (catches) await Record.ExceptionAsync(own.Cash.ReadStateAsync);
            else await own.Cash.ReadStateAsync();
            own.Cash.State.Balance++;
        });
        await _sender.DoAsync(own =>
        {
            for (int call = 0; call < 3; call++) own.StageCall(_target, other => other.Run(deposit));
        });
        await SettleAsync();
        Assert.Equal((103, 0), await cluster.ReadStoredAsync(_target));
        Assert.Empty(await ListLettersAsync());
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_method_sees_the_record_that_an_earlier_call_has_created(bool isCleared)
    {
        Guid clear = WalletScripts.Add(own => own.Cash.ClearStateAsync());
        Guid deposit = WalletScripts.Add(own =>
        {
            if (!own.Cash.RecordExists) own.Cash.State = new Wallet { Balance = 100 };
            own.Cash.State.Balance++;
            return Task.CompletedTask;
        });
        if (isCleared) await _target.Add(7);
        await _sender.DoAsync(own =>
        {
            if (isCleared) own.StageCall(_target, other => other.Run(clear));
            for (int call = 0; call < 3; call++) own.StageCall(_target, other => other.Run(deposit));
        });
        await SettleAsync();
        Assert.Equal((103, 0), await cluster.ReadStoredAsync(_target));
    }

    [Fact]
    public async Task A_name_stays_open_after_a_call_that_needed_the_upgrade()
    {
        int runs = 0;
        Guid script = WalletScripts.Add(
            own => ++runs == 1 ? throw new UpgradeNeededException("An older silo runs.") : own.Add(5));
        await Assert.ThrowsAsync<UpgradeNeededException>(CallAsync);
        await CallAsync();
        Assert.Equal((5, 0), await cluster.ReadStoredAsync(_sender));

        Task CallAsync() => AtomicCall.Named("name", () => _sender.Run(script).AsTask());
    }

    [Fact]
    public async Task A_refusal_is_reported_once_and_the_calls_beside_it_take_effect()
    {
        await WhileTargetIsBusyAsync(async () =>
        {
            foreach (int amount in (int[])[1, 2, -100, 4, -200, 8])
            {
                Guid report = WalletScripts.Add(own =>
                {
                    own.Cash.State.Notes.Add(
                        $"{amount} {AtomicCall.Refusal!.ExceptionType} {AtomicCall.Refusal.Message}");
                    return Task.CompletedTask;
                });
                await _sender.DoAsync(own => own.StageCall(
                    _target, other => other.Add(amount), ifRefused: (IWalletGrain self) => self.Run(report)));
            }
        });
        await SettleAsync();
        Assert.Equal((15, 0), await cluster.ReadStoredAsync(_target));
        const string Reason = "System.InvalidOperationException Not enough money.";
        Assert.Equal([$"-100 {Reason}", $"-200 {Reason}"], await ReadNotesAsync(_sender));
        Assert.Empty(await ListLettersAsync());
    }

    [Fact]
    public async Task A_refused_commit_refuses_only_its_own_call_and_staged_keys_are_seen_by_the_next_call()
    {
        (string stock, string count) = (ProviderCluster.NewName(), ProviderCluster.NewName());
        await cluster.Store.PutAsync(stock, "3");
        Guid take = WalletScripts.Add(async own =>
        {
            StoreTransaction keys = cluster.Store.Transaction();
            string before = (await keys.ReadAsync(count))?.Text ?? "";
            own.StageKeys(keys.Put(count, before + "x").IncrementWithin(stock, -1, min: 0));
        });
        await WhileTargetIsBusyAsync(() => _sender.DoAsync(own =>
        {
            for (int call = 0; call < 4; call++)
            {
                own.StageCall(_target, other => other.Add(1));
                own.StageCall(_target, other => other.Run(take));
            }
        }));
        await SettleAsync();
        Assert.Equal((4, "xxx"), ((await _target.View()).Cash, await cluster.Store.GetTextAsync(count)));
        DeadCall letter = Assert.Single(await ListLettersAsync());
        Assert.Equal(typeof(StagedConditionException).FullName, letter.Failure.ExceptionType);
        Assert.True(await Letters.DiscardAsync(letter.Call.Id, default));
    }

    [Fact]
    public async Task Later_calls_pass_a_dead_letter_and_its_repeat_takes_effect_once()
    {
        await _sender.DoAsync(own =>
        {
            own.StageCall(_target, other => other.Add(-5));
            own.StageCall(_target, other => other.Add(7));
        });
        await SettleAsync();
        DeadCall letter = Assert.Single(await ListLettersAsync());
        Assert.Equal(("IWalletGrain.Add", "Not enough money."), (letter.Call.Body.Method, letter.Failure.Message));
        Assert.Equal(7, (await _target.View()).Cash);
        JobBoard jobs = cluster.Silo.GetRequiredService<JobBoard>();
        await Wait.UntilAsync(() => jobs.Problem?.Contains("dead letters", StringComparison.Ordinal) == true);

        Assert.True(await Letters.ResendAsync(letter.Call.Id, default));
        Assert.False(await Letters.ResendAsync(letter.Call.Id, default));
        await SettleAsync();
        Assert.Equal(2, (await _target.View()).Cash);
        await Wait.UntilAsync(() => jobs.Problem is null);
    }

    [Fact]
    public async Task A_delivery_whose_answer_is_lost_takes_effect_once()
    {
        cluster.LoseNextReply(_target);
        await _sender.DoAsync(own => own.StageCall(_target, other => other.Add(1)));
        await SettleAsync();
        Assert.False(cluster.NextCall.ContainsKey(_target.GetGrainId()));
        Assert.Equal((1, 1), ((await _target.View()).Cash, (await _target.View()).Runs));
    }

    [Fact]
    public async Task An_outage_is_repeated_under_one_id_and_holds_up_only_its_own_line()
    {
        (IWalletGrain otherSender, IWalletGrain otherTarget) = (cluster.NewWallet(), cluster.NewWallet());
        var isOver = new TaskCompletionSource();
        ConcurrentQueue<string?> ids = [];
        await StageAsync(_sender, _target, own =>
        {
            ids.Enqueue(AtomicCall.Id);
            own.Cash.State.Notes.Add("first");
            if (!isOver.Task.IsCompleted) throw new TimeoutException();
        });
        await StageAsync(_sender, _target, own => own.Cash.State.Notes.Add("second"));
        await StageAsync(otherSender, _target, own => own.Cash.State.Notes.Add("other"));
        await _sender.DoAsync(own => own.StageCall(otherTarget, other => other.Add(1)));
        await Wait.UntilAsync(async () =>
            ids.Count > 1 && await ReadNotesAsync(_target) is ["other"] && (await otherTarget.View()).Cash == 1);
        isOver.SetResult();
        await SettleAsync();
        Assert.Equal(["other", "first", "second"], await ReadNotesAsync(_target));
        Assert.NotNull(Assert.Single(ids.Distinct()));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_call_whose_silo_has_died_after_the_commit_is_delivered(bool stagesAnother)
    {
        SiloStates states = cluster.Silo.GetRequiredService<SiloStates>();
        StateAddress place =
            await Calls.FindPlaceAsync(states.AddressOf(AtomicCluster.Storage, new(_sender.GetGrainId(), "cash")));
        OutgoingCall call = cluster.Silo.GetRequiredService<CallCapture>()
            .Capture(_sender.GetGrainId(), _target, other => other.Note(["left"], default));
        PlannedCalls planned = await new CallOutbox(Calls.Courier, place).PlanAsync([call.Call], mayPileUp: false);
        Assert.Null(await planned.Plan.CommitAsync(Store, default));

        if (stagesAnother) await StageAsync(_sender, _target, own => own.Cash.State.Notes.Add("next"));
        await SettleAsync();
        Assert.Equal(stagesAnother ? ["left", "next"] : ["left"], await ReadNotesAsync(_target));
    }

    [Fact]
    public async Task A_sender_whose_calls_pile_up_is_refused_for_that_target()
    {
        CallCourier[] couriers = [.. cluster.Silos.Select(silo => silo.GetRequiredService<SiloCalls>().Courier)];
        int usual = couriers[0].MaxWaitingCalls;
        foreach (CallCourier courier in couriers) courier.MaxWaitingCalls = 3;
        try
        {
            await _sender.Add(100);
            await WhileTargetIsBusyAsync(async () =>
            {
                for (int call = 0; call < 3; call++) await PayAsync(_sender, _target, 1);
                await Assert.ThrowsAsync<DiskFullException>(() => PayAsync(_sender, _target, 1));
                await PayAsync(_sender, cluster.NewWallet(), 10);
            });
            await SettleAsync();
            await PayAsync(_sender, _target, 1);
        }
        finally
        {
            foreach (CallCourier courier in couriers) courier.MaxWaitingCalls = usual;
        }
        await SettleAsync();
        Assert.Equal((86, 4), ((await _sender.View()).Cash, (await _target.View()).Cash));
    }

    [Fact]
    public async Task A_call_has_its_arguments_as_they_were_and_neither_the_context_nor_the_token()
    {
        await _sender.DoAsync(own =>
        {
            RequestContext.Set("user", "bob");
            List<string> notes = ["before"];
            own.StageCall(_target, other => other.Note(notes, new CancellationToken(canceled: true)));
            notes[0] = "after";
            Guid look = WalletScripts.Add(other =>
            {
                other.Cash.State.Notes.Add($"{RequestContext.Get("user")}{AtomicCall.Refusal}");
                return Task.CompletedTask;
            });
            own.StageCall(_target, other => other.Run(look));
        });
        await SettleAsync();
        Assert.Equal(["before", ""], await ReadNotesAsync(_target));
    }

    [Fact]
    public async Task A_function_that_is_not_one_atomic_call_stages_nothing()
    {
        await _sender.DoAsync(async own =>
        {
            IWalletGrain? kept = null;
            Refuse("no [Atomic]", () => own.StageCall(_target, other => other.View()));
            Refuse("exactly one call", () => own.StageCall(_target, other => kept = other));
            Refuse("exactly one call", () => own.StageCall(_target, other => Task.WhenAll(other.Add(1), other.Add(1))));
            Refuse("grain reference", () => own.StageCall(own, self => self.Add(1)));
            IStockGrain ofOtherClass = cluster.Client.GetGrain<IStockGrain>(_target.GetGrainId());
            Refuse("lacks IStockGrain.Take", () => own.StageCall(ofOtherClass, other => other.Take("")));
            Refuse("can be stored", () => own.StageCall(_target, other => other.Note([new('x', 300_000)], default)));
            Refuse("no grain interface", () =>
                own.StageCall(_target, other => other.Add(1), (IStockGrain self) => self.Take("")));
            Refuse("no [Atomic]", () =>
                own.StageCall(_target, other => other.Add(1), (IWalletGrain self) => self.View()));
            await Assert.ThrowsAsync<InvalidOperationException>(() => kept!.Add(1));
        });
        await SettleAsync();
        Assert.Equal(0, (await _target.View()).Runs);

        static void Refuse(string reason, Action stage) =>
            Assert.Contains(reason, Assert.Throws<ArgumentException>(stage).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_search_finds_every_call_among_histories_without_reading_them_all()
    {
        var keys = new CallKeys(ProviderCluster.NewName());
        StateKind kind = await new ReceiptPlaces(Store, CallKeys.PlaceOf).FindAsync(new(keys.Service, "p", "t", "s"));
        var plan = new WritePlan();
        foreach (int grain in Enumerable.Range(0, 6))
        {
            var state = new StateAddress(kind, $"{grain}");
            foreach (int version in Enumerable.Range(1, grain % 2 * 600))
                plan.Put(new HistoryKey(version, default, 0).Of(state), new byte[1], default, null, HistoryKey.Family);
            foreach (int number in Enumerable.Range(1, grain * 100))
            {
                var call = new StagedCall(new("t", state.Key), new("t", "k"), new("m", []))
                {
                    Incarnation = new Guid(grain, 0, 0, new byte[8]),
                    Number = number,
                    StagedAt = DateTimeOffset.UnixEpoch,
                };
                byte[] key = CallKeys.Of(CallKeys.LineOf(CallKeys.OutboxOf(state), call), number);
                plan.Put(key, call.Encode(), default, family: CallKeys.Family);
            }
        }
        Assert.Null(await plan.CommitAsync(Store, default));
        var search = new CallSearch(Store, keys, Consistency.Linearizable);
        Assert.Equal(1500, await search.ListAsync(default).Select(waiting => waiting.Call.Id).Distinct().CountAsync());
        Assert.InRange(search.Pages, 1, 16);
        Assert.Equal(1800, await Store.ScanAsync(KeyRange.Prefix(kind.Prefix), new ScanOptions(CallKeys.Family))
            .CountAsync(row => HistoryKey.IsOfHistory(CallKeys.Family, row.Key.Span)));
    }

    private static Task PayAsync(IWalletGrain from, IWalletGrain to, int amount) => from.DoAsync(async own =>
    {
        own.StageCall(to, other => other.Add(amount));
        await own.Add(-amount);
    });

    private static Task StageAsync(IWalletGrain from, IWalletGrain to, Action<WalletGrain> method)
    {
        Guid script = WalletScripts.Add(own =>
        {
            method(own);
            return Task.CompletedTask;
        });
        return from.DoAsync(own => own.StageCall(to, other => other.Run(script)));
    }

    private static async Task<string[]> ReadNotesAsync(IWalletGrain grain)
    {
        string[] notes = [];
        await grain.DoPlainAsync(own => Task.FromResult(notes = [.. own.Cash.State.Notes]));
        return notes;
    }

    private async Task WhileTargetIsBusyAsync(Func<Task> work)
    {
        TaskCompletionSource arrived = new(TaskCreationOptions.RunContinuationsAsynchronously), gate = new();
        Task held = _target.DoPlainAsync(_ =>
        {
            arrived.SetResult();
            return gate.Task;
        });
        await arrived.Task;
        try
        {
            await work();
        }
        finally
        {
            gate.SetResult();
        }
        await held;
    }

    /// <summary>A report is stored before its refused call is deleted, but a search can miss it. A second cannot.
    /// </summary>
    private Task SettleAsync() => Wait.UntilAsync(async () => !await HasWaitingAsync() && !await HasWaitingAsync());

    private ValueTask<bool> HasWaitingAsync() =>
        new CallSearch(Store, Calls.Keys, Consistency.Linearizable).ListAsync(default).AnyAsync();

    private ValueTask<DeadCall[]> ListLettersAsync() => Letters.ListAsync(default)
        .Where(letter => letter.Call.Sender == SiloCalls.NameOf(_sender.GetGrainId())).ToArrayAsync();
}
