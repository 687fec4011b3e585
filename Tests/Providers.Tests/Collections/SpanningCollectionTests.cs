using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class SpanningCollectionTests
{
    [Fact]
    public async Task A_collection_in_three_groups_is_read_changed_and_cleared_as_one()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(silo => silo.AddOrleansRaftGrainStorage(AtomicCluster.Storage));
        IKeyValueStore store = cluster.Silo.GetRequiredService<IKeyValueStore>();
        IShelfGrain shelf = cluster.Grains.GetGrain<IShelfGrain>("a");
        await shelf.DoAsync(own => own.Add(10, 20, 30, 40));
        StoredCollection books = (await store.FindBooksAsync(shelf))!;
        foreach (int number in (int[])[15, 35])
        {
            byte[] key = [.. books.Address.PrefixOf(books.Head.Generation), .. IndexValues.Encode(number)];
            string escaped = string.Concat(key.Select(one => $@"\x{one:x2}"));
            Assert.EndsWith("OK", await cluster.RunAsync($"split {escaped}"));
        }

        await shelf.DoAsync(own =>
        {
            own.AsShelf().Total.State++;
            own.Add(5, 10, 25, 45);
            own.Books.Remove(30);
        });
        Assert.Equal("5 10 20 25 40 45", await store.ReadBooksAsync(shelf));
        EntryPage<int, Book> page = await shelf.Newest(limit: 5);
        Assert.Equal([45, 40, 25, 20, 10], page.Entries.Select(entry => entry.Key));
        Assert.Matches(@"collections\W+[1-9]", await cluster.RunAsync("du"));

        await shelf.DoAsync(own => own.Books.Clear());
        Assert.Empty((await shelf.Newest(limit: 5)).Entries);
        await Wait.UntilAsync(async () => await store.CountRowsAsync(books) == 0);
    }
}
