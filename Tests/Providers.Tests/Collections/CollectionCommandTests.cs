using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What operators see of collections, and how they and applications erase a grain.</summary>
[Collection(nameof(AtomicCluster))]
public sealed class CollectionCommandTests(AtomicCluster cluster)
{
    private readonly string _key = ProviderCluster.NewName();

    private IShelfGrain Shelf => cluster.Client.GetGrain<IShelfGrain>(_key);

    [Fact]
    public async Task An_operator_lists_collections_and_pages_through_their_entries()
    {
        await FillAsync(Shelf);

        Assert.Contains("type=shelf name=loans service=", await RunAsync("state collections"));
        Assert.Contains($"key={_key} name=books count=3 ", await RunAsync("state collections shelf"));
        Assert.EndsWith("(2 rows)", await RunAsync($"state collections shelf {_key}"));
        Assert.Contains("several collections", await RunAsync($"state entries shelf {_key}"));
        Assert.Equal("""
            ["ada","2030-01-02T00:00:00"] 2
            (1 rows)
            """.ReplaceLineEndings("\n"), await RunAsync($"state entries shelf {_key} loans"));
        string line = $"state entries shelf {_key} books --reverse --limit 2";
        JsonNode page = JsonNode.Parse(await RunAsync($"{line} --json"))!;
        Assert.Equal(["3 book 3", "2 book 2"],
            page["entries"]!.AsArray().Select(entry => $"{entry!["key"]} {entry["value"]!["Title"]}"));
        Assert.EndsWith($"(2 rows; continue with --after {page["next"]})", await RunAsync(line));
        Assert.Contains("--after needs the cursor", await RunAsync($"{line} --after junk"));
        Assert.Matches(@"^1 \{.*book 1.*\}\n\(1 rows\)$", await RunAsync($"{line} --after {page["next"]}"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_erasure_takes_the_states_and_all_entries_of_one_grain(bool byOperator)
    {
        IShelfGrain neighbour = cluster.Client.GetGrain<IShelfGrain>($"{_key}0");
        await FillAsync(neighbour);
        await FillAsync(Shelf);
        StoredCollection cleared = (await cluster.Store.FindBooksAsync(Shelf))!;
        await Shelf.DoAsync(own => own.Books.Clear());
        await FillAsync(Shelf);
        StoredCollection books = (await cluster.Store.FindBooksAsync(Shelf))!;

        Assert.True(await EraseAsync());

        Assert.Equal((0, 0), (await cluster.Store.CountRowsAsync(cleared), await cluster.Store.CountRowsAsync(books)));
        Assert.Equal("(0 rows)", await RunAsync($"state collections shelf {_key}"));
        await Shelf.DoPlainAsync(async own =>
            Assert.Equal((false, 0), (own.AsShelf().Total.RecordExists, await own.Books.CountAsync())));
        Assert.Equal("1 2 3", await cluster.Store.ReadBooksAsync(neighbour));
        Assert.False(await EraseAsync());

        async Task<bool> EraseAsync() => byOperator
            ? JsonNode.Parse(await RunAsync($"state erase shelf {_key} --json"))!["found"]!.GetValue<bool>()
            : await cluster.Client.ServiceProvider.GetRequiredService<IGrainStates>().EraseAsync(Shelf.GetGrainId());
    }

    [Fact]
    public async Task A_state_is_restored_without_the_collections_only_if_the_operator_says_so()
    {
        string backup = Path.Combine(Path.GetTempPath(), _key);
        await FillAsync(Shelf);
        Assert.DoesNotContain("ERR", await RunAsync($"backup {backup}"));
        await Shelf.DoAsync(own => own.AsShelf().Total.State = 4);
        string restore = $"state restore shelf {_key} --from {backup}";

        Assert.Contains("collection 'books' would not go back", await RunAsync(restore));
        Assert.Equal("4", await RunAsync($"state get shelf {_key}"));
        Assert.Equal("OK", await RunAsync($"{restore} --without-collections"));
        Assert.Equal("3", await RunAsync($"state get shelf {_key}"));
        File.Delete(backup);
    }

    [Fact]
    public async Task A_grain_without_states_is_no_kind_of_states_and_can_be_erased()
    {
        IPileGrain pile = cluster.Client.GetGrain<IPileGrain>(_key);
        await pile.DoAsync(own => own.Add(1));

        Assert.DoesNotContain("type=pile", await RunAsync("state types"));
        Assert.Equal("OK (erased)", await RunAsync($"state erase pile {_key}"));
        await pile.DoPlainAsync(async own => Assert.Equal(0, await own.Books.CountAsync()));
    }

    private static Task FillAsync(IShelfGrain shelf) => shelf.DoAsync(own =>
    {
        own.Add(1, 2, 3);
        own.AsShelf().Loans.Set(("ada", new(2030, 1, 2)), 2);
        own.AsShelf().Total.State = 3;
    });

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(cluster.Client.ServiceProvider, line);
}
