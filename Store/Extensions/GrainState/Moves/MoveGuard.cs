namespace Orleans.Raft.Extensions;

/// <summary>Where a silo keeps some data.</summary>
internal enum ProviderUse
{
    /// <summary>In another provider, without a move.</summary>
    Other,

    /// <summary>In a move between another provider and the store.</summary>
    Moving,

    /// <summary>In the store's own provider for such data, without a move.</summary>
    Own,

    /// <summary>In grain storages whose states other providers have, or may still have.</summary>
    InOtherStorage,

    /// <summary>In a grain storage of the store. Orleans falls back on one for transactional states and events.</summary>
    InOwnStorage,
}

internal enum ProviderRefusal
{
    None,

    /// <summary>The silo has only the other provider, although writes go to the store.</summary>
    MoveHasBegun,

    /// <summary>The silo has only the store, although data is still to come.</summary>
    MoveIsUnfinished,

    /// <summary>The silo would use the store for data that another provider has, and that no move brings.</summary>
    NotMoved,
}

/// <param name="Name">As in the setting <c>BeginEmpty</c>: the unescaped name of an <see cref="ElsewhereRow"/>.</param>
/// <param name="Storages">The names of the storages of <see cref="ProviderUse.InOtherStorage"/>.</param>
internal sealed record SiloProvider(string Name, ProviderUse Use, params string[] Storages);

/// <summary>Decides from the store's rows whether a silo may use its providers, and records them for later silos.</summary>
/// <remarks>
/// Invariant: data that another provider had begins empty in the store only if <c>BeginEmpty</c> has named it.
/// </remarks>
/// <param name="service">The service id, not escaped.</param>
/// <param name="beginEmpty">The names in this silo's setting <c>BeginEmpty</c>.</param>
internal sealed class MoveGuard(RecordStore records, string service, string[] beginEmpty)
{
    private static readonly byte[] Present = "1"u8.ToArray();

    public MoveRows MoveOf(string name) => RowOf(name).MoveIn(records);

    public async Task<ProviderRefusal> JudgeAsync(SiloProvider provider, CancellationToken token)
    {
        MoveRows rows = MoveOf(provider.Name);
        FoundMove? move = await rows.FindAsync(token);
        bool isPart = RowOf(provider.Name).IsPartOf(move);
        return provider.Use switch
        {
            ProviderUse.Other when isPart && move is { Stage: > MoveStage.Prepared }
                && !await rows.HasAsync(rows.Keys.Mirrors, token) && !await rows.HasAsync(rows.Keys.Partial, token) =>
                ProviderRefusal.MoveHasBegun,
            // A move of 0.3.0 does not say what it has, and is taken for one of states.
            ProviderUse.Own when move is { IsFinished: false } && (isPart || provider.Name != ElsewhereRow.Reminders) =>
                ProviderRefusal.MoveIsUnfinished,
            _ when !beginEmpty.Contains(provider.Name) && await LeavesBehindAsync(provider, token) => ProviderRefusal.NotMoved,
            _ => ProviderRefusal.None,
        };
    }

    /// <summary>Records the other providers of a silo that was not refused, and makes <c>BeginEmpty</c> last.</summary>
    /// <param name="leftBehind">Is called with each name whose data stays behind from now on.</param>
    public async Task RecordAsync(SiloProvider[] providers, Action<string> leftBehind, CancellationToken token)
    {
        foreach (string name in beginEmpty)
        {
            bool isLeft = false;
            foreach (SiloProvider named in providers.Where(its => its.Name == name).DefaultIfEmpty(new(name, ProviderUse.Own)))
                isLeft |= await LeavesBehindAsync(named, token);
            if (!isLeft) continue;
            leftBehind(name);
            await records.Store.DeleteAsync(RowOf(name).Key, default, token);
        }
        foreach (SiloProvider other in providers.Where(its => its.Use is ProviderUse.Other or ProviderUse.InOtherStorage))
            await RowOf(other.Name).WriteAsync(records, [.. other.Storages.Select(ProviderKeys.Part)], token);
    }

    /// <summary>Records that a move in has this data, unless the move has finished without it.</summary>
    public async Task RecordMoveAsync(string name, CancellationToken token)
    {
        MoveRows rows = MoveOf(name);
        byte[] key = name == ElsewhereRow.Reminders ? rows.Keys.MovesReminders : rows.Keys.MovesStates;
        if (!await rows.HasAsync(key, token) && !await LeavesBehindAsync(new(name, ProviderUse.Moving), token))
            await records.Store.PutAsync(key, Present, cancellationToken: token);
    }

    /// <summary>Whether the store's provider for transactional states or events must refuse a state that lies in
    /// the grain storage.</summary>
    public async Task<bool> ProtectsAsync(string storage, string provider, CancellationToken token) =>
        !IsWaived(storage, provider) && !await HasWaiverAsync(storage, provider, token);

    /// <summary>Makes it last that <c>BeginEmpty</c> has ended <see cref="ProtectsAsync"/>.</summary>
    /// <returns>Whether that decision is new.</returns>
    public async Task<bool> RecordWaiverAsync(string storage, string provider, CancellationToken token)
    {
        if (!IsWaived(storage, provider) || await HasWaiverAsync(storage, provider, token)) return false;
        await records.Store.PutAsync(WaiverKey(storage, provider), Present, cancellationToken: token);
        return true;
    }

    private ElsewhereRow RowOf(string name) => new(ProviderKeys.Part(service), ProviderKeys.Part(name));

    private bool IsWaived(string storage, string provider) => beginEmpty.Contains(storage) || beginEmpty.Contains(provider);

    private byte[] WaiverKey(string storage, string provider) => ProviderKeys.Encode(
        $"{ProviderKeys.Root}waived/{ProviderKeys.Part(service)}/{ProviderKeys.Part(storage)}/{ProviderKeys.Part(provider)}");

    private async Task<bool> HasWaiverAsync(string storage, string provider, CancellationToken token) =>
        await records.Store.GetAsync(WaiverKey(storage, provider), default, token) is not null;

    private async Task<bool> LeavesBehindAsync(SiloProvider provider, CancellationToken token)
    {
        ElsewhereRow row = RowOf(provider.Name);
        return provider.Use switch
        {
            ProviderUse.Own => await row.IsUnmovedAsync(records, token) || await IsInOtherStorageAsync(row, token),
            ProviderUse.InOwnStorage => await row.IsUnmovedAsync(records, token),
            // A finished move never reads the other provider.
            ProviderUse.Moving =>
                await row.MoveIn(records).FindAsync(token) is { IsFinished: true } && await row.IsUnmovedAsync(records, token),
            _ => false,
        };
    }

    /// <remarks>Once a storage's move has finished, the store can tell for each state whether it is there.</remarks>
    private async Task<bool> IsInOtherStorageAsync(ElsewhereRow row, CancellationToken token)
    {
        foreach (string name in await row.ReadAsync(records, token) ?? [])
        {
            ElsewhereRow storage = row with { Name = name };
            if (await storage.IsUnmovedAsync(records, token)
                || await storage.MoveIn(records).FindAsync(token) is { IsFinished: false }) return true;
        }
        return false;
    }
}
