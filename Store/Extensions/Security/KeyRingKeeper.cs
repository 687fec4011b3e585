using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Keeps the keys of Data Protection encrypted with the cluster's current secret. Each silo has one.</summary>
/// <remarks>
/// Invariant: a row is only encrypted with a secret that every silo has. A row is replaced under its own key,
/// and only if it is unchanged, so no key of a ring is lost, doubled or brought back.
/// </remarks>
/// <param name="store">Can also read while the silo is a standby.</param>
internal sealed class KeyRingKeeper(ClusterSecret secrets, ISecretRollout rollout, Func<IKeyValueStore> store,
    ProviderRuntime runtime) : IKeyRingCipher, ISecretUser
{
    /// <summary>How long a new cluster's first key waits for the silos to report their secrets.</summary>
    private static readonly TimeSpan RolloutTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(200);

    private IEnumerable<SecretText> Known => secrets.Accepted.Concat(secrets.Earlier);

    public async Task<byte[]> EncryptAsync(string key, byte[] row, CancellationToken token) =>
        await ChooseSecretAsync(token) is { } secret
            ? EncryptedKeyRow.Encrypt(secret, key, row, isInherited: false)
            : row;

    public Task<byte[]?> DecryptAsync(string key, byte[] row, CancellationToken token) =>
        Task.FromResult(EncryptedKeyRow.Decrypt(Known, key, row));

    /// <summary>Encrypts the keys that are in plain text or need an older secret, if the cluster is ready.</summary>
    /// <exception cref="InvalidDataException">A row is damaged. All other rows are done.</exception>
    public async Task EncryptStoredAsync(CancellationToken token)
    {
        if (secrets.Current is not { } current || !rollout.IsEverywhere) return;
        InvalidDataException? damage = null;
        foreach (KeyValueEntry row in await ReadElementsAsync(token))
        {
            try
            {
                if (FindTextToEncrypt(row, current) is not { } plain) continue;
                byte[] encrypted = EncryptedKeyRow.Encrypt(current, row.KeyText, plain, isInherited: true);
                await store().Transaction().RequireVersion(row.Key, row.Version).Put(row.Key, encrypted)
                    .CommitAsync(token);
            }
            catch (InvalidDataException failure)
            {
                damage ??= failure;
            }
        }
        if (damage is not null) throw damage;
    }

    public Task<IReadOnlyList<string>> FindObstaclesAsync(CancellationToken cancellationToken) =>
        DescribeAsync(id => id != secrets.Current?.Id, cancellationToken);

    /// <summary>Describes the keys that none of this silo's secrets decrypts.</summary>
    public Task<IReadOnlyList<string>> FindUnreadableAsync(CancellationToken token) =>
        DescribeAsync(id => !IsKnown(id), token);

    private bool IsKnown(string id) => Known.Any(secret => secret.Id == id);

    private byte[]? FindTextToEncrypt(KeyValueEntry row, SecretText current) =>
        EncryptedKeyRow.Of(row.Value.Span) switch
        {
            null => KeyRingRow.NeedsEncryption(KeyRingRow.Decode(row.KeyText, row.Value)) ? row.Value.ToArray() : null,
            var head when head.SecretId == current.Id => null,
            _ => EncryptedKeyRow.Decrypt(Known, row.KeyText, row.Value.Span),
        };

    /// <summary>Chooses the secret for a new key; null if the key must be stored in plain text for now.</summary>
    private async Task<SecretText?> ChooseSecretAsync(CancellationToken token)
    {
        if (secrets.Current is null) return null;
        if (rollout.IsEverywhere) return secrets.Current;
        // The secret is changing, or a silo has only just joined. A secret that is in use has been everywhere.
        HashSet<string?> used =
            [.. (await ReadElementsAsync(token)).Select(row => EncryptedKeyRow.Of(row.Value.Span)?.SecretId)];
        if (secrets.Accepted.FirstOrDefault(secret => used.Contains(secret.Id)) is { } proven) return proven;
        long began = runtime.Time.GetTimestamp();
        await rollout.RefreshAsync();
        while (!rollout.IsEverywhere)
        {
            if (rollout.IsOpen && secrets.Accepted.Count == 1) return null;
            // The silos that lack this silo's current secret still have its oldest one.
            if (runtime.Time.GetElapsedTime(began) > RolloutTimeout) return secrets.Accepted[^1];
            await runtime.DelayAsync(PollPeriod, token);
            await rollout.RefreshAsync();
        }
        return secrets.Current;
    }

    private async Task<IReadOnlyList<string>> DescribeAsync(Func<string, bool> isWanted, CancellationToken token) =>
    [
        .. (await ReadElementsAsync(token))
            .CountBy(row => (Ring: row.KeyText.Split('/')[2], Id: EncryptedKeyRow.Of(row.Value.Span)?.SecretId))
            .Where(group => group.Key.Id is { } id && isWanted(id))
            .Select(group => Describe(group.Key.Ring, group.Key.Id!, group.Value)),
    ];

    private string Describe(string ring, string id, int count) =>
        $"{count} {(count == 1 ? "key" : "keys")} of Data Protection in '{ProviderKeys.TextOf(ring) ?? ring}' "
        + $"{(count == 1 ? "needs" : "need")} the secret {id}"
        + (IsKnown(id) ? "" : ", which this silo does not have; add it as OrleansRaft:EarlierSecret");

    private async Task<List<KeyValueEntry>> ReadElementsAsync(CancellationToken token) => await store()
        .ScanAsync(KeyRange.Prefix(KeyRingRow.Root), new ScanOptions { WithVersions = true }, token)
        .Where(row => row.KeyText.Split('/') is [_, _, _, KeyRingRow.Elements, _]).ToListAsync(token);
}
