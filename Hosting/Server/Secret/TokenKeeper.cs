using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Keeps a silo's <see cref="AccessRules.Stored"/> and the store's row of tokens equal. Thread-safe.</summary>
internal sealed class TokenKeeper(SiloSecurity security, Func<IKeyValueStore> store, TimeProvider time)
{
    /// <summary>Anybody can name an unknown token, and must not make the silo read the row without a pause.</summary>
    private static readonly TimeSpan LookupPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Less than the time that a client gives a connection.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task<bool>? _nextLookup;

    private IReadOnlyList<SecretText> Secrets => security.Secret.Accepted;

    /// <summary>The ids of the secrets for which the row had a copy when this silo last saw it.</summary>
    public string[] SealedFor { get; private set; } = [];

    /// <summary>Finds a caller's token, and reads the row again if it is unknown.</summary>
    /// <exception cref="TimeoutException">The token is unknown, and the store does not answer.</exception>
    public async Task<SharedKey?> FindAsync(string id, CancellationToken cancellationToken)
    {
        if (security.Rules.FindToken(id).Key is { } known) return known;
        if (security.Rules.Stored?.Revoked.Contains(id) == true) return null;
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
        while (true)
        {
            VersionedValue? row = await store().ReadAsync(StoredTokens.RowKey, cancellationToken: cancellationToken);
            (StoredTokens stored, SealedFor) = Open(row);
            StoredTokens known = Learn(stored), wanted = change?.Invoke(known) ?? known;
            if (StoredTokens.Empty.Covers(wanted) || (stored.Covers(wanted) && !own.Except(SealedFor).Any()
                && !(dropsOthers && SealedFor.Except(own).Any()))) return wanted;
            TransactionResult result = await store().Transaction().RequireVersion(StoredTokens.RowKey, row?.Version ?? 0)
                .Put(StoredTokens.RowKey, wanted.Seal(Secrets)).UseReserve().CommitAsync(cancellationToken);
            if (result.Conflict is not null) continue;
            SealedFor = own;
            return Learn(wanted);
        }
    }

    private (StoredTokens, string[]) Open(VersionedValue? row)
    {
        try
        {
            return row is { } found ? StoredTokens.Open(found.Value, Secrets) : (StoredTokens.Empty, []);
        }
        // Refusing such a row would let any application keep tokens from being revoked.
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
        catch (KeyValueException failure) when (failure.IsStoreOutage())
        {
            return false;
        }
    }
}
