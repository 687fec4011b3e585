using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What a grain reads from its collection, with and without unsaved changes.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class CollectionReadTests(AtomicCluster cluster)
{
    private const int Keys = 60;

    private readonly IShelfGrain _shelf = cluster.Client.GetGrain<IShelfGrain>(ProviderCluster.NewName());

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Every_read_agrees_with_a_sorted_dictionary(int seed)
    {
        var random = new Random(seed);
        SortedDictionary<int, Book> model = [];
        for (int call = 0; call < 30; call++)
        {
            if (call % 2 == 0) await _shelf.DoAsync(PlayAsync);
            else await _shelf.DoPlainAsync(PlayAndWriteAsync);
            Assert.Equal(string.Join(' ', model.Keys), await cluster.Store.ReadBooksAsync(_shelf));
        }

        async Task PlayAndWriteAsync(ScriptedGrain own)
        {
            await PlayAsync(own);
            Task write = own.Books.WriteChangesAsync();
            await PlayAsync(own);
            await Task.WhenAll(write, own.Books.WriteChangesAsync());
            if (random.Next(3) == 0) own.DeactivateOnIdle();
        }

        async Task PlayAsync(ScriptedGrain own)
        {
            for (int changes = random.Next(25); changes > 0; changes--) Change(own.Books, model, random);
            await CompareAsync(own.Books, model, random);
        }
    }

    [Fact]
    public Task Tuples_are_found_by_their_first_items() => _shelf.DoAsync(async own =>
    {
        IPersistentDictionary<(string Reader, DateOnly Day), int> loans = own.AsShelf().Loans;
        DateOnly day = new(2030, 1, 1);
        (string, int)[] all = [("ad", 1), ("ada", 2), ("ada", 3), ("adam", 4), ("bob", 5)];
        foreach ((string reader, int book) in all) loans.Set((reader, day.AddDays(book)), book);

        Assert.Equal([2, 3], await ReadAsync(EntryRange.StartingWith("ada")));
        Assert.Equal([3, 4], await ReadAsync(EntryRange.Between(("ada", day.AddDays(3)), "bob")));
        Assert.Equal([1], await ReadAsync(EntryRange.Between(null, "ada")));
        Assert.Empty(await ReadAsync(EntryRange.Between("bob", "ada")));
        Assert.Throws<ArgumentException>(() => loans.RangeAsync(EntryRange.StartingWith(7)));
        foreach (string wrong in (string[])["no cursor!", "junk", "longerjunk00", EntryCursor.Encode("books", [1])])
            await Assert.ThrowsAsync<ArgumentException>(() => loans.PageAsync(1, cursor: wrong));

        ValueTask<List<int>> ReadAsync(EntryRange range) =>
            loans.RangeAsync(range).Select(loan => loan.Value).ToListAsync();
    });

    [Fact]
    public async Task Long_keys_that_begin_alike_are_counted_once()
    {
        foreach (int book in (int[])[2, 1, 3, 3, 2])
            await _shelf.DoAsync(own => own.AsShelf().Loans.Set(($"{new string('a', 30)}{book}", default), book));

        await _shelf.DoAsync(async own => Assert.Equal(3, await own.AsShelf().Loans.CountAsync()));
    }

    [Fact]
    public async Task A_grain_may_remove_entries_and_write_while_it_enumerates_them()
    {
        await _shelf.DoAsync(own => own.Add(Enumerable.Range(0, 200)));
        await _shelf.DoPlainAsync(async own =>
        {
            await foreach ((int number, _) in own.Books.RangeAsync())
            {
                if (number % 100 != 0) own.Books.Remove(number);
                if (number % 33 == 1) await own.Books.WriteChangesAsync();
            }
        });
        Assert.Equal("0 100", await cluster.Store.ReadBooksAsync(_shelf));
    }

    private static void Change(IPersistentDictionary<int, Book> books, SortedDictionary<int, Book> model, Random random)
    {
        int key = random.Next(Keys) - (Keys / 2);
        switch (random.Next(100))
        {
            case 0:
                books.Clear();
                model.Clear();
                break;
            case < 35:
                books.Remove(key);
                model.Remove(key);
                break;
            default:
                model[key] = new Book($"{random.Next()}");
                books.Set(key, model[key]);
                break;
        }
    }

    private static async Task CompareAsync(
        IPersistentDictionary<int, Book> books, SortedDictionary<int, Book> model, Random random)
    {
        (int first, int before) = (-random.Next(Keys), random.Next(Keys) - 5);
        bool descending = random.Next(2) == 0;
        List<KeyValuePair<int, Book>> expected = [.. model.Where(one => one.Key >= first && one.Key < before)];
        if (descending) expected.Reverse();
        var range = EntryRange.Between(first, before);
        Assert.Equal(expected, await books.RangeAsync(range, descending).ToListAsync());

        int limit = 1 + random.Next(9);
        string? cursor = null;
        foreach (KeyValuePair<int, Book>[] part in expected.Chunk(limit))
        {
            EntryPage<int, Book> page = await books.PageAsync(limit, cursor, descending, range);
            Assert.Equal(part, page.Entries);
            cursor = page.Next;
        }
        Assert.Null(cursor);
        Assert.Equal(model.GetValueOrDefault(first), await books.GetAsync(first));
        Assert.Equal(model.ContainsKey(before), await books.ContainsKeyAsync(before));
        Dictionary<int, Book> many = await books.GetManyAsync([.. Enumerable.Range(0, 10), 0]);
        Assert.Equal(model.Where(one => one.Key is >= 0 and < 10), many.OrderBy(one => one.Key));
        Assert.Equal(model.Count, await books.CountAsync());
    }
}
