using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Which commit takes the changes of a collection, and what becomes of them if it fails.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class CollectionCommitTests(AtomicCluster cluster)
{
    private readonly IScriptedGrain _shelf = cluster.Client.GetGrain<IShelfGrain>(ProviderCluster.NewName());
    private readonly IScriptedGrain _pile = cluster.Client.GetGrain<IPileGrain>(ProviderCluster.NewName());

    [Fact]
    public async Task An_atomic_method_stores_its_entries_with_its_state_and_its_calls_or_nothing()
    {
        IWalletGrain wallet = cluster.NewWallet();
        await _shelf.DoAsync(own => Change(own, 1));
        await Assert.ThrowsAsync<InvalidOperationException>(() => _shelf.DoAsync(async own =>
        {
            own.Books.Clear();
            Change(own, 2);
            await own.Books.WriteChangesAsync();
            throw new InvalidOperationException();
        }));
        await _shelf.DoAsync(own => Change(own, 4));

        Assert.Equal(("1 4", 5), (await ReadAsync(_shelf), await ReadTotalAsync()));
        await Wait.UntilAsync(async () => (await wallet.View()).Cash == 5);

        void Change(ScriptedGrain own, int number)
        {
            own.AsShelf().Total.State += number;
            own.Add(number);
            own.StageCall(wallet, other => other.Add(number));
        }
    }

    [Fact]
    public Task The_write_of_a_state_takes_the_entries_along_but_not_the_reverse() => _shelf.DoPlainAsync(async own =>
    {
        own.AsShelf().Total.State = 7;
        own.Add(1);
        await own.Books.WriteChangesAsync();
        own.Add(2);
        Assert.Equal(("1", 0), (await ReadAsync(_shelf), await ReadTotalAsync()));

        await own.AsShelf().Total.WriteStateAsync();
        Assert.Equal(("1 2", 7), (await ReadAsync(_shelf), await ReadTotalAsync()));

        own.Add(3);
        await own.AsShelf().Total.ClearStateAsync();
        Assert.Equal(("1 2 3", 0), (await ReadAsync(_shelf), await ReadTotalAsync()));
    });

    [Fact]
    public async Task A_grain_without_a_state_has_a_collection_and_its_repeated_call_runs_once()
    {
        await _pile.DoPlainAsync(own =>
        {
            own.Add(0);
            return own.Books.WriteChangesAsync();
        });
        cluster.LoseNextReply(_pile);
        await _pile.DoAsync(async own => own.Add((int)await own.Books.CountAsync()));

        Assert.Equal("0 1", await ReadAsync(_pile));
    }

    [Fact]
    public async Task An_outdated_activation_writes_neither_its_entries_nor_its_state_until_it_reloads()
    {
        await _shelf.DoAsync(own => own.Add(1, 2));
        await _shelf.DoPlainAsync(async own =>
        {
            await ClearFromOutsideAsync(_shelf);
            own.Add(3);
            await Assert.ThrowsAsync<InconsistentStateException>(own.Books.WriteChangesAsync);
            await Assert.ThrowsAsync<InconsistentStateException>(own.Books.WriteChangesAsync);
            await own.Books.ReloadAsync();
            own.Add(4);
            await own.Books.WriteChangesAsync();
            Assert.Equal("4", await ReadAsync(_shelf));

            await ClearFromOutsideAsync(_shelf);
            own.Add(5);
            own.AsShelf().Total.State = 5;
            await Assert.ThrowsAsync<InconsistentStateException>(own.AsShelf().Total.WriteStateAsync);
        });
        Assert.Equal(("", 0), (await ReadAsync(_shelf), await ReadTotalAsync()));
    }

    [Fact]
    public async Task An_atomic_method_that_has_only_read_an_outdated_collection_runs_again()
    {
        await _shelf.DoAsync(own => own.Add(1, 2));
        await ClearFromOutsideAsync(_shelf);

        await _shelf.DoAsync(async own => own.AsShelf().Total.State = 100 + (int)await own.Books.CountAsync());

        Assert.Equal(100, await ReadTotalAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_without_an_answer_counts_once(bool wasApplied)
    {
        await _pile.DoAsync(own => own.Add(1));
        await _pile.DoPlainAsync(async own =>
        {
            own.Add(2);
            AtomicCluster.AroundCommit.Value = wasApplied ? (null, Lose) : (_ => Lose(), null);
            Exception? failure = await Record.ExceptionAsync(own.Books.WriteChangesAsync);
            AtomicCluster.AroundCommit.Value = default;
            Assert.Equal(wasApplied ? null : typeof(OutcomeUnknownException), failure?.GetType());

            await own.Books.WriteChangesAsync();
            Assert.Equal(2, await own.Books.CountAsync());
        });
        Assert.Equal("1 2", await ReadAsync(_pile));

        static void Lose() => throw new OutcomeUnknownException("The test has dropped the answer.");
    }

    [Fact]
    public Task A_write_without_an_answer_is_not_repeated_if_it_has_keys_and_changes_no_entry() =>
        _pile.DoPlainAsync(async own =>
        {
            string counter = ProviderCluster.NewName();
            own.Add(0);
            await own.Books.WriteChangesAsync();
            own.Books.Remove(1);
            own.StageKeys(cluster.Store.Transaction().Increment(counter, 1));
            AtomicCluster.AroundCommit.Value = (null, () => throw new OutcomeUnknownException("The answer is lost."));
            await Assert.ThrowsAsync<OutcomeUnknownException>(own.Books.WriteChangesAsync);
            AtomicCluster.AroundCommit.Value = default;

            var refusal = await Assert.ThrowsAsync<InconsistentStateException>(own.Books.WriteChangesAsync);
            Assert.Contains("could take effect twice", refusal.Message);
            await own.Books.ReloadAsync();
            own.Add(1);
            await own.Books.WriteChangesAsync();
            Assert.Equal("1", await cluster.Store.GetTextAsync(counter));
        });

    [Fact]
    public Task A_read_of_a_state_drops_the_entries_of_a_failed_write() => _shelf.DoPlainAsync(async own =>
    {
        own.Add(1);
        await own.Books.WriteChangesAsync();
        await ClearFromOutsideAsync(_shelf);
        own.Add(2);
        await Assert.ThrowsAsync<InconsistentStateException>(own.Books.WriteChangesAsync);

        await own.AsShelf().Total.ReadStateAsync();
        own.Add(3);
        await own.Books.WriteChangesAsync();
        Assert.Equal("3", await ReadAsync(_shelf));
    });

    [Fact]
    public Task Overlapping_writes_are_all_stored_in_their_order() => _pile.DoPlainAsync(async own =>
    {
        List<Task> writes = [];
        for (int number = 0; number < 20; number++)
        {
            own.Add(number);
            own.Books.Remove(number - 2);
            writes.Add(own.Books.WriteChangesAsync());
            await Task.Yield();
        }
        Assert.Equal(2, await own.Books.CountAsync());
        await Task.WhenAll(writes);
        Assert.Equal("18 19", await ReadAsync(_pile));
    });

    [Fact]
    public async Task An_append_and_a_clear_are_one_small_commit_and_the_cleared_rows_go_later()
    {
        await _pile.DoAsync(own => own.Add(Enumerable.Range(0, EntryChanges.MaxKeys)));
        StoredCollection full = (await cluster.Store.FindBooksAsync(_pile))!;
        List<int> writes = [];
        await _pile.DoPlainAsync(async own =>
        {
            AtomicCluster.AroundCommit.Value = (commit => writes.Add(commit.Writes.Count), null);
            own.Add(-1);
            await own.Books.WriteChangesAsync();
            own.Books.Clear();
            own.Add(7);
            await own.Books.WriteChangesAsync();
        });

        Assert.Equal([2, 3], writes);
        await Wait.UntilAsync(async () => await cluster.Store.CountRowsAsync(full) == 0);
        Assert.Equal("7", await ReadAsync(_pile));
    }

    [Fact]
    public async Task A_change_that_cannot_be_stored_is_refused_at_once_and_the_others_stay()
    {
        await _shelf.DoAsync(own =>
        {
            Assert.Throws<ArgumentNullException>(() => own.Books.Set(1, null!));
            Assert.Throws<ArgumentException>(() => own.Books.Set(1, new(new string('x', 600_000))));
            Assert.Throws<ArgumentException>(() => own.AsShelf().Loans.Set((new string('x', 1100), default), 1));
            for (int number = 1; number <= 4; number++) own.Books.Set(number, new(new string('x', 500_000)));
            Assert.Throws<ArgumentException>(() => own.Books.Set(5, new(new string('x', 500_000))));
        });

        EntryPage<int, Book> page = await _shelf.Newest(limit: 10);
        Assert.Equal([4, 3, 2], page.Entries.Select(entry => entry.Key));
        Assert.Equal(1, Assert.Single((await _shelf.Newest(limit: 10, page.Next)).Entries).Key);
    }

    private Task<string> ReadAsync(IScriptedGrain grain) => Task.Run(() => cluster.Store.ReadBooksAsync(grain));

    private Task<int> ReadTotalAsync() => Task.Run(async () =>
    {
        var total = new GrainState<int>();
        await cluster.Silo.GetRequiredKeyedService<IGrainStorage>(AtomicCluster.Storage)
            .ReadStateAsync("total", _shelf.GetGrainId(), total);
        return total.State;
    });

    /// <summary>Acts as a duplicate activation would.</summary>
    private Task<long> ClearFromOutsideAsync(IScriptedGrain grain) =>
        new CollectionBrowser(cluster.Store.ForProviders()).EraseAsync(
            cluster.Silo.GetRequiredService<SiloStates>().Rows.Service, "shelf", grain.GetPrimaryKeyString(), default);
}
