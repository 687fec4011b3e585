using System.Collections.Concurrent;
using System.IO.Hashing;
using System.Reflection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>Keeps, during one copy, the source's rows that a grain may own which the copy does not know.</summary>
internal sealed class RowKeeper(MoveStages stages, OrleansRaftStateOptions options, IGrainStorage other)
{
    private readonly KeptRows _rows = stages.Rows.Kept;
    private readonly ConcurrentDictionary<string, bool> _schemes = [];
    private readonly ConcurrentDictionary<string, bool> _inTarget = [];

    /// <summary>The hashes of the keys that earlier copies have kept, and that the source has not listed so far.</summary>
    private readonly HashSet<ulong> _unlisted = [];

    // Orleans' providers have no common way to tell their serializer, but each holds it in a field.
    private readonly IGrainStorageSerializer? _theirs = other.GetType()
        .GetFields(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        .Select(member => member.GetValue(other)).OfType<IGrainStorageSerializer>().FirstOrDefault();

    /// <summary>Null if it is not known.</summary>
    public IGrainStorageSerializer? ProviderSerializer => _theirs;

    /// <summary>Makes the kept row equal to the source's.</summary>
    /// <param name="writes">If false, only compares.</param>
    /// <exception cref="InvalidOperationException">No grain could get the row from the store.</exception>
    public async Task<PairOutcome> KeepAsync(ListedState listed, bool isSpare, bool writes, CancellationToken token)
    {
        if (await listed.Row!.ReadAsync(token) is not [_, ..] payload)
        {
            if (writes) await ForgetAsync(listed.Row, token);
            return PairOutcome.Missing;
        }
        if (!(isSpare && listed.IsRarelyShared)) RequireReadable(payload);
        byte[] key = _rows.KeyOf(listed.Row.Key);
        StoredKeptRow? kept = await _rows.ReadAsync(key, token);
        if (kept is not null && kept.Row.Payload.AsSpan().SequenceEqual(payload)
            && (!writes || kept.Row.IsSpare == isSpare))
            return PairOutcome.Equal;
        if (!writes) return PairOutcome.Different;
        if (!_schemes.ContainsKey(listed.Row.Key.Scheme)) await _rows.NoteSchemeAsync(listed.Row.Key.Scheme, token);
        _schemes[listed.Row.Key.Scheme] = true;
        // After a refusal, the comparison shows whether another copy has written the same.
        return await _rows.TryWriteAsync(
            key, kept?.Version ?? default, new KeptRow(listed.Description, isSpare, payload), stages.RequireMoving(), token)
            ? PairOutcome.Copied
            : PairOutcome.Equal;
    }

    /// <summary>Removes what an earlier copy has kept of a row that is now empty, or left behind.</summary>
    public async Task ForgetAsync(SourceRow row, CancellationToken token)
    {
        if (await _rows.ReadAsync(_rows.KeyOf(row.Key), token) is { } kept) await _rows.TryDeleteAsync(kept, token);
    }

    /// <summary>Call this before the source is listed.</summary>
    public async Task ExpectEarlierRowsAsync(CancellationToken token)
    {
        await foreach (byte[] key in _rows.ListKeysAsync(token)) _unlisted.Add(XxHash3.HashToUInt64(key));
    }

    public void NoteListed(SourceRow row)
    {
        lock (_unlisted)
            if (_unlisted.Count > 0) _unlisted.Remove(XxHash3.HashToUInt64(_rows.KeyOf(row.Key)));
    }

    /// <summary>
    /// Accounts for the rows that an earlier copy has kept, and that this source lacks. Their states were cleared or have
    /// expired since, or one of the two sources is not the provider's database. Only the application can tell.
    /// </summary>
    public async Task CheckEarlierRowsAsync(CopyOptions copy, CopyTally tally, CancellationToken token)
    {
        if (_unlisted.Count == 0) return;
        await foreach (byte[] key in _rows.ListKeysAsync(token))
        {
            if (!_unlisted.Contains(XxHash3.HashToUInt64(key)) || await _rows.ReadAsync(key, token) is not { } kept) continue;
            if (copy.Choose?.Invoke(new UnclearState(kept.Row.Description, []) { IsGone = true })?.Any() == false)
            {
                if (copy.IsDryRun || await _rows.TryDeleteAsync(kept, token)) continue;
            }
            else if (copy.TrustsSource)
            {
                continue;
            }
            tally.Fail($"The state {kept.Row.Description}: an earlier copy has kept it, but this source does not have it. "
                + "If it was cleared, or the earlier source was wrong, set DiscardsGoneRows, or leave it behind with Choose. "
                + "To keep it, set TrustsSource.");
        }
    }

    /// <summary>Notes that the target of a move out has a row.</summary>
    /// <returns>Whether the store keeps that row too.</returns>
    public async Task<bool> NoteInTargetAsync(SourceRow row, CancellationToken token)
    {
        if (await _rows.ReadAsync(_rows.KeyOf(row.Key), token) is not { } kept) return false;
        if (!kept.Row.IsSpare) _inTarget[ProviderKeys.Describe(kept.Key)] = true;
        return true;
    }

    /// <summary>The kept rows without a known grain that a move out would lose.</summary>
    public IAsyncEnumerable<KeptRow> ListMissingInTargetAsync(CancellationToken token) => _rows.ListAsync(token)
        .Where(kept => !kept.Row.IsSpare && !_inTarget.ContainsKey(ProviderKeys.Describe(kept.Key)))
            .Select(kept => kept.Row);

    /// <summary>The store tells these formats apart by itself.</summary>
    private static bool IsUsual(IGrainStorageSerializer? serializer) =>
        serializer is StateJson or JsonGrainStorageSerializer or OrleansGrainStorageSerializer;

    private void RequireReadable(byte[] payload)
    {
        if (options.FormerSerializerOf != options.DefaultFormerSerializerOf
            && options.FormerSerializerOf?.Invoke(payload) is not null) return;
        IGrainStorageSerializer ours = options.GrainStorageSerializer;
        if (ours.GetType() == _theirs?.GetType() || (IsUsual(ours) && IsUsual(_theirs))) return;
        throw new InvalidOperationException("it must be kept as the provider has serialized it "
            + $"({_theirs?.GetType().Name ?? "with an unknown serializer"}), which the store's {ours.GetType().Name} "
            + "may not read. Name its serializer with FormerSerializerOf in this storage's "
            + "OrleansRaftGrainStorageOptions");
    }
}
