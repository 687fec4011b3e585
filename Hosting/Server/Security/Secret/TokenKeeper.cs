using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Keeps a silo's <see cref="AccessRules.Stored"/> and the store's row of tokens equal. Thread-safe.</summary>
/// <param name="store">Null for a silo without a store, which gets the tokens from the others.</param>
/// <param name="collect">Returns the tables that the silos have in memory.</param>
internal sealed class TokenKeeper(
    SiloSecurity security, Func<IKeyValueStore>? store, Func<Task<byte[][]>> collect, TimeProvider time)
{
    /// <summary>Anybody can name an unknown token, and must not make the silo read the row without a pause.</summary>
    private static readonly TimeSpan LookupPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Less than the time that a client gives a connection.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task<bool>? _nextLookup;

    private IReadOnlyList<SecretText> Secrets => security.Secret.Accepted;

    /// <summary>False until the silo has joined its cluster. Before that, it must not set up its store for a caller.
    /// </summary>
    public bool MayRead { private get; set; }

    /// <summary>The ids of the secrets for which the row had a copy when this silo last saw it.</summary>
    public string[] SealedFor { get; private set; } = [];

    /// <summary>Finds a caller's token, and reads the row again if it is unknown.</summary>
    /// <exception cref="TimeoutException">The token is unknown, and the store does not answer.</exception>
    public async Task<SharedKey?> FindAsync(string id, CancellationToken cancellationToken)
    {
        if (security.Rules.FindToken(id).Key is { } known) return known;
        if (security.Rules.Stored?.Revoked.Contains(id) == true) return null;
        if (!MayRead) throw new TimeoutException();
        Task<bool> lookup;
        lock (_lock) lookup = _nextLookup ??= Task.Run(LookUpAsync, CancellationToken.None);
        bool isRead = await lookup.WaitAsync(LookupTimeout, time, cancellationToken);
        return security.Rules.FindToken(id).Key ?? (isRead ? null : throw new TimeoutException());
    }

    /// <summary>Merges the row with this silo's table, and writes it if it lacks anything.</summary>
    /// <param name="change">Is applied to the merged table, again after each conflict.</param>
    /// <param name="dropsOthers">Whether copies for secrets that this silo lacks are needless.</param>
    public async Task<StoredTokens> SyncAsync(Func<StoredTokens, StoredTokens>? change = null, bool dropsOthers = false,
        CancellationToken cancellationToken = default)
    {
        string[] own = [.. Secrets.Select(secret => secret.Id)];
        // The row could have been deleted or replaced just before this silo's start.
        StoredTokens told = store is not null && security.Rules.Stored is not null ? StoredTokens.Empty
            : (await collect()).Aggregate(StoredTokens.Empty, (all, one) => all.Merge(Open(one).Table));
        if (store is null)
            return change is null ? Learn(told) : throw new AdministrationRefusedException("The silo has no store.");
        while (true)
        {
            VersionedValue? row = await store().ReadAsync(StoredTokens.RowKey, cancellationToken: cancellationToken);
            (StoredTokens stored, SealedFor) = Open(row?.Value);
            StoredTokens known = Learn(stored.Merge(told)), wanted = change?.Invoke(known) ?? known;
            if (StoredTokens.Empty.Covers(wanted) || (stored.Covers(wanted) && !own.Except(SealedFor).Any()
                && !(dropsOthers && SealedFor.Except(own).Any()))) return wanted;
            TransactionResult result =
                await store().Transaction().RequireVersion(StoredTokens.RowKey, row?.Version ?? 0)
                .Put(StoredTokens.RowKey, wanted.Seal(Secrets)).UseReserve().CommitAsync(cancellationToken);
            if (result.Conflict is not null) continue;
            SealedFor = own;
            return Learn(wanted);
        }
    }

    private (StoredTokens Table, string[] Secrets) Open(ReadOnlyMemory<byte>? row)
    {
        try
        {
            return row is { } found ? StoredTokens.Open(found, Secrets) : (StoredTokens.Empty, []);
        }
        // Refusing such a row would let its writer keep tokens from being revoked.
        catch (InvalidDataException failure)
        {
            SecretLog.ForgedTokens(security.Logger, failure.Message);
            return (StoredTokens.Empty, []);
        }
    }

    private StoredTokens Learn(StoredTokens table)
    {
        StoredTokens merged;
        lock (_lock) security.Rules.Stored = merged = security.Rules.Stored?.Merge(table) ?? table;
        security.Tls.Callers.Review();
        return merged;
    }

    /// <summary>All callers that arrive during the pause share the read that follows it.</summary>
    private async Task<bool> LookUpAsync()
    {
        await Task.Delay(LookupPause, time);
        lock (_lock) _nextLookup = null;
        try
        {
            await SyncAsync();
            return true;
        }
        catch (Exception failure)
            when (failure is KeyValueException or ObjectDisposedException or OperationCanceledException)
        {
            return false;
        }
    }
}
