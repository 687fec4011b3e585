using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The row that says that another provider has some of a service's data. Without it the store could not tell a provider
/// whose move was forgotten from a new one.
/// </summary>
/// <remarks>
/// The value is <c>1</c>. If the data lies in other providers' grain storages, their names follow, each after a slash.
/// The row lies outside the move's own rows.
/// </remarks>
/// <param name="Service">Escaped by <see cref="ProviderKeys.Part(string)"/>.</param>
/// <param name="Name">Escaped likewise. It is a grain storage's name, <see cref="Reminders"/>, or a provider's name after
/// <see cref="Transactions"/>, <see cref="Events"/> or <see cref="Journals"/>.</param>
internal readonly record struct ElsewhereRow(string Service, string Name)
{
    /// <summary>Stands for the reminders where a storage's name is expected.</summary>
    public const string Reminders = "reminder-table";

    public const string Transactions = "transactional:", Events = "events:", Journals = "journals:";

    private const string Prefix = $"{ProviderKeys.Root}elsewhere/";

    public byte[] Key => ProviderKeys.Encode($"{Prefix}{Service}/{Name}");

    /// <summary>Lists the other providers that have data and no migration, in all services.</summary>
    /// <remarks>A provider that keeps its data in a grain storage is left out: that storage has its own row.</remarks>
    public static IAsyncEnumerable<ElsewhereRow> ListUnmovedAsync(IKeyValueStore store, CancellationToken token) => store
        .ScanAsync(KeyRange.Prefix(Prefix), default, token)
        .Select(row => ProviderKeys.Describe(row.Key).Split('/') is [_, _, var service, var name]
            ? new ElsewhereRow(service, name)
            : throw RowFormat.Unreadable(row.Key))
        .Where(async (row, token) => await row.IsUnmovedAsync(new(store), token));

    /// <summary>The rows of the move that would bring this data.</summary>
    public MoveRows MoveIn(RecordStore records) =>
        new(records.Store, records, new MoveKeys(Service, Name == Reminders ? "Default" : Name));

    /// <returns>The grain storages that have the data, none if a provider has it by itself, or null without a row.</returns>
    public async Task<string[]?> ReadAsync(RecordStore records, CancellationToken token) =>
        await records.Store.GetAsync(Key, default, token) is { } row ? ProviderKeys.Describe(row).Split('/')[1..] : null;

    /// <summary>Writes nothing if the data has a move, or if the application already keeps such data in the store.</summary>
    /// <param name="storages">As <see cref="ReadAsync"/> returns them. A provider that has had the data by itself stays on
    /// record.</param>
    public async Task WriteAsync(RecordStore records, string[] storages, CancellationToken token)
    {
        while (await ReadAsync(records, token) is var known and not [])
        {
            string[] next = storages is [] ? [] : [.. (known ?? []).Union(storages)];
            if (next.Length == known?.Length || await HasMoveAsync(records, token) || await HasDataAsync(records.Store, token))
                return;
            ReadOnlyMemory<byte>? expected = known is null ? default(ReadOnlyMemory<byte>?) : Encode(known);
            await records.Store.CompareAndSetAsync(Key, expected, Encode(next), cancellationToken: token);
        }
    }

    /// <summary>Whether another provider has the data by itself, and no move brings it.</summary>
    public async Task<bool> IsUnmovedAsync(RecordStore records, CancellationToken token) =>
        await ReadAsync(records, token) is [] && !await HasMoveAsync(records, token);

    /// <summary>Whether a move has this data. That of the default storage may have only the states, or only the reminders.
    /// </summary>
    public bool IsPartOf(FoundMove? move) => Name == Reminders ? move is { HasReminders: true } : move is { HasStates: true };

    private static ReadOnlyMemory<byte> Encode(string[] storages) => ProviderKeys.Encode(string.Join('/', ["1", .. storages]));

    private async Task<bool> HasMoveAsync(RecordStore records, CancellationToken token) =>
        await MoveIn(records).FindAsync(token) is { } move
        && (IsPartOf(move) || records.Runtime.Faults.Has(FaultPoint.MoveCountsForAllData));

    private ValueTask<bool> HasDataAsync(IKeyValueStore store, CancellationToken token)
    {
        string? folder = Name == Reminders ? $"reminders/{Service}"
            : Name.Split(':', 2) is [var kind, var provider] && $"{kind}:" is Transactions or Events or Journals
                ? $"{kind}/{Service}/{provider}"
                : null;
        return folder is null
            ? new StateBrowser(store).ListAsync(new StateFilter(Service, Name), keysOnly: true, token: token).AnyAsync(token)
            : store.ScanAsync(KeyRange.Prefix($"{ProviderKeys.Root}{folder}/"), new(Limit: 1) { KeysOnly = true }, token)
                .AnyAsync(token);
    }
}
