using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The row that says that another provider has a grain storage's states, or the reminders. Without it the store could not
/// tell a storage whose move was forgotten from a new one.
/// </summary>
/// <remarks>The row lies outside the move's own rows, because version 0.3.0 waits for every move that it finds.</remarks>
/// <param name="Service">Escaped by <see cref="ProviderKeys.Part(string)"/>.</param>
/// <param name="Name">The storage's name, escaped likewise, or <see cref="Reminders"/>.</param>
internal readonly record struct ElsewhereRow(string Service, string Name)
{
    /// <summary>Stands for the reminders where a storage's name is expected.</summary>
    public const string Reminders = "reminder-table";

    private const string Prefix = $"{ProviderKeys.Root}elsewhere/";

    public byte[] Key => ProviderKeys.Encode($"{Prefix}{Service}/{Name}");

    /// <summary>Finds the rows of all services whose data has no move.</summary>
    public static IAsyncEnumerable<ElsewhereRow> ListUnmovedAsync(IKeyValueStore store, CancellationToken token) => store
        .ScanAsync(KeyRange.Prefix(Prefix), default, token)
        .Select(row => ProviderKeys.Describe(row.Key).Split('/') is [_, _, var service, var name]
            ? new ElsewhereRow(service, name)
            : throw RowFormat.Unreadable(row.Key))
        .Where(async (row, token) => !await row.HasMoveAsync(store, token));

    /// <summary>Writes nothing if the data has a move, or if the application already keeps such data in the store.</summary>
    public async Task WriteAsync(IKeyValueStore store, CancellationToken token)
    {
        if (await store.GetAsync(Key, default, token) is null && !await HasMoveAsync(store, token)
            && !await HasDataAsync(store, token)) await store.PutAsync(Key, "1"u8.ToArray(), cancellationToken: token);
    }

    /// <summary>Whether another provider has the data, and no move brings it.</summary>
    public async Task<bool> IsUnmovedAsync(IKeyValueStore store, CancellationToken token) =>
        await store.GetAsync(Key, default, token) is not null && !await HasMoveAsync(store, token);

    private async Task<bool> HasMoveAsync(IKeyValueStore store, CancellationToken token) => await store.GetAsync(
        Name == Reminders ? new MoveKeys(Service, "Default").MovesReminders : new MoveKeys(Service, Name).MovesStates,
        default, token) is not null;

    private ValueTask<bool> HasDataAsync(IKeyValueStore store, CancellationToken token) => Name == Reminders
        ? store.ScanAsync(KeyRange.Prefix($"{ProviderKeys.Root}reminders/{Service}/"), new(Limit: 1), token).AnyAsync(token)
        : new StateBrowser(store).ListAsync(new StateFilter(Service, Name), keysOnly: true, token: token).AnyAsync(token);
}
