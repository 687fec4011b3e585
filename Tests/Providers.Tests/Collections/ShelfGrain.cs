using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[GenerateSerializer]
public sealed record Book([property: Id(0)] string Title);

public interface IScriptedGrain : IGrainWithStringKey
{
    /// <summary>Runs one of <see cref="Shelves.Scripts"/>.</summary>
    [Atomic]
    Task Run(Guid script);

    Task RunPlain(Guid script);

    Task<EntryPage<int, Book>> Newest(int limit, string? cursor = null);
}

public interface IShelfGrain : IScriptedGrain;

public interface IPileGrain : IScriptedGrain;

/// <summary>Its storage exists only in the silos of these tests.</summary>
public abstract class ScriptedGrain(IPersistentDictionary<int, Book> books) : Grain, IScriptedGrain
{
    public IPersistentDictionary<int, Book> Books => books;

    public Task Run(Guid script) => Shelves.Scripts[script](this);

    public Task RunPlain(Guid script) => Shelves.Scripts[script](this);

    public Task<EntryPage<int, Book>> Newest(int limit, string? cursor) =>
        books.PageAsync(limit, cursor, descending: true);

    public void Add(params IEnumerable<int> numbers)
    {
        foreach (int number in numbers) books.Set(number, new Book($"book {number}"));
    }
}

[GrainType("shelf")]
public sealed class ShelfGrain([PersistentState("total", AtomicCluster.Storage)] IPersistentState<int> total,
    [PersistentDictionary("books", AtomicCluster.Storage)] IPersistentDictionary<int, Book> books,
    [PersistentDictionary("loans", AtomicCluster.Storage)] IPersistentDictionary<(string, DateOnly), int> loans)
    : ScriptedGrain(books), IShelfGrain
{
    public IPersistentState<int> Total => total;

    public IPersistentDictionary<(string Reader, DateOnly Day), int> Loans => loans;
}

/// <summary>Has no state.</summary>
[GrainType("pile")]
public sealed class PileGrain(
    [PersistentDictionary("books", AtomicCluster.Storage)] IPersistentDictionary<int, Book> books)
    : ScriptedGrain(books), IPileGrain;

internal static class Shelves
{
    public static ConcurrentDictionary<Guid, Func<ScriptedGrain, Task>> Scripts { get; } = [];

    public static Task DoAsync(this IScriptedGrain grain, Func<ScriptedGrain, Task> script) => grain.Run(Add(script));

    public static Task DoAsync(this IScriptedGrain grain, Action<ScriptedGrain> script) => grain.DoAsync(own =>
    {
        script(own);
        return Task.CompletedTask;
    });

    public static Task DoPlainAsync(this IScriptedGrain grain, Func<ScriptedGrain, Task> script) =>
        grain.RunPlain(Add(script));

    public static ShelfGrain AsShelf(this ScriptedGrain grain) => (ShelfGrain)grain;

    /// <summary>Null if the grain has no stored books.</summary>
    public static ValueTask<StoredCollection?> FindBooksAsync(this IKeyValueStore store, IScriptedGrain grain) =>
        new CollectionBrowser(store.ForProviders()).ListOfGrainAsync(
            service: null, $"{grain.GetGrainId().Type}", grain.GetPrimaryKeyString(), "books", default)
            .SingleOrDefaultAsync();

    /// <summary>Reads the stored keys, and requires that the stored count agrees.</summary>
    public static async Task<string> ReadBooksAsync(this IKeyValueStore store, IScriptedGrain grain)
    {
        if (await store.FindBooksAsync(grain) is not { } books) return "";
        string[] keys = await new CollectionBrowser(store.ForProviders())
            .ReadAsync(books, EntrySpan.All(isDescending: false), limit: 0, default)
            .Select(entry => KeyItems.Describe(entry.Key.Span)).ToArrayAsync();
        Assert.Equal(keys.Length, books.Head.Count);
        return string.Join(' ', keys);
    }

    public static Task<long> CountRowsAsync(this IKeyValueStore store, StoredCollection books) => store.ForProviders()
        .CountAsync(KeyRange.Prefix(books.Address.PrefixOf(books.Head.Generation)), new(CollectionAddress.Family));

    private static Guid Add(Func<ScriptedGrain, Task> script)
    {
        var id = Guid.NewGuid();
        Scripts[id] = script;
        return id;
    }
}
