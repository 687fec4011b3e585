using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>What was found, or done, for one state.</summary>
internal enum PairOutcome
{
    /// <summary>Neither side has the state.</summary>
    Missing,
    Equal,
    Different,
    Copied,

    /// <summary>The store's state is not an import, so it counts whatever the other provider has.</summary>
    Newer,
}

/// <summary>Compares and copies single states between the store and the other provider.</summary>
internal sealed class StatePairs(StateStore states, MoveStages stages, IGrainStorage other, BinaryValues binary)
{
    /// <summary>The stamp of an import, without its last 16 bits. Any later write gives the row another.</summary>
    private const long ImportMark = -0x496D706F7274;

    private const int MostAttempts = 10;

    public ProviderRuntime Runtime => states.Runtime;

    public async Task<bool> HasRowAsync(StateRecord state, CancellationToken token) =>
        await states.ReadAsync(state, token) is not null;

    /// <summary>Makes the store's state equal to the other provider's, unless it is newer.</summary>
    /// <param name="writes">If false, only compares, and checks that the state could be copied.</param>
    /// <param name="isForGrain">False if a source has listed the state.</param>
    /// <exception cref="InvalidDataException">The grain would read another state from the store.</exception>
    /// <returns>Also the version of the store's row, and the other provider's ETag.</returns>
    public async Task<(PairOutcome Outcome, RecordVersion Version, string? OtherETag)> ImportAsync<T>(
        StateRecord state, bool writes, CancellationToken token, bool isForGrain = false, bool evenIfEqual = false)
    {
        while (true)
        {
            StoredRecord? own = await states.ReadAsync(state, token);
            RecordVersion version = own?.Version ?? default;
            if (own is not null && RecordHead.StampOf(own.Head.Value.Span) >> 16 != ImportMark)
                return (PairOutcome.Newer, version, null);
            GrainState<T> theirs = await ReadOtherAsync<T>(state, token);
            var proof = new StateProof<T>(state, theirs, () => ReadOtherAsync<T>(state, token), states.Options);
            // The provider knows better than a kept row, so an empty row must cover that.
            evenIfEqual |= isForGrain && own is null && !theirs.RecordExists
                && await states.Kept.FindAsync(state, token) is not null && !await stages.HaveArrivedAsync(token);
            if (!evenIfEqual && (own?.Value is { } bytes
                ? theirs.RecordExists && await ReadsBackAsync(proof, bytes, token)
                : !theirs.RecordExists))
                return (theirs.RecordExists ? PairOutcome.Equal : PairOutcome.Missing, version, theirs.ETag);
            StateChange import =
                theirs.RecordExists ? await ProveAsync(state, theirs.State, proof, token) : states.Clear<T>();
            if (!writes) return (PairOutcome.Different, version, theirs.ETag);

            WritePlan also = stages.RequireMoving();
            if (isForGrain) ReadSample.Note(also, stages.Rows, state, theirs.RecordExists);
            await states.Options.SaveNamesAsync(import.Value is null ? null : states.Options.RootOf(typeof(T)), token);
            RecordWrite write = await states.ChangeAsync<T>(state, version, import with
            {
                Stamp = (ImportMark << 16) | (states.Runtime.NextRandom() & 0xffff),
                Also = also,
                IsImport = true,
            }, token);
            if (write.Applied) return (PairOutcome.Copied, write.Version, theirs.ETag);
            if (write.Refusal is not null) return (PairOutcome.Newer, version, null);
        }
    }

    /// <summary>Makes the other provider's state equal to the store's, unless it is still to move in.</summary>
    /// <param name="writes">If false, only compares.</param>
    public async Task<PairOutcome> ExportAsync<T>(StateRecord state, bool writes, CancellationToken token)
    {
        bool hasAll = await stages.HaveArrivedAsync(token);
        for (int attempt = 1; ; attempt++)
        {
            // In this order, the other provider's ETag refuses an export that a newer one has overtaken.
            GrainState<T> theirs = await ReadOtherAsync<T>(state, token);
            if (writes) await stages.Exit.RequireStoreIsCurrentAsync(token);
            StoredRecord? own = await states.ReadAsync(state, token);
            if (own is null && !hasAll) return PairOutcome.Missing;
            if (own is null && await states.Kept.FindAsync(state, token) is not null)
            {
                if (!writes) return PairOutcome.Different;
                await states.AdoptAsync<T>(state, token);
                continue;
            }
            if (AreEqual(state, own, theirs)) return theirs.RecordExists ? PairOutcome.Equal : PairOutcome.Missing;
            if (!writes)
            {
                // The serialized states also differ in their computed properties.
                var proof = new StateProof<T>(state, theirs, () => ReadOtherAsync<T>(state, token), states.Options);
                return own?.Value is { } stored && theirs.RecordExists && await proof.FindLossAsync(stored, token) is null
                    ? PairOutcome.Equal
                    : PairOutcome.Different;
            }
            try
            {
                if (own?.Value is { } bytes)
                {
                    theirs.State = state.Deserialize<T>(bytes, states.Options)!;
                    states.Options.FindDuplicates()?.RequireNone(theirs.State, holder: null);
                    await other.WriteStateAsync(state.Name, state.Grain, theirs, token);
                }
                else
                {
                    await other.ClearStateAsync(state.Name, state.Grain, theirs, token);
                }
                // A newer export writes nothing if its state equals the one that this export has just replaced.
                if ((await states.ReadAsync(state, token))?.Version == own?.Version) return PairOutcome.Copied;
            }
            catch (InconsistentStateException) when (attempt < MostAttempts)
            {
                // Another export came between, so compare again.
            }
        }
    }

    /// <summary>Compares a source's row with the state that the other provider reads.</summary>
    /// <returns>Null if the other provider does not have the state.</returns>
    public async Task<(bool IsEqual, string ETag)?> CompareRowAsync<T>(
        StateRecord state, BinaryData row, IGrainStorageSerializer serializer, CancellationToken token)
    {
        GrainState<T> theirs = await ReadOtherAsync<T>(state, token);
        var proof = new StateProof<T>(state, theirs, () => ReadOtherAsync<T>(state, token), states.Options);
        return theirs.RecordExists
            ? (await proof.FindDifferenceAsync(serializer.Deserialize<T>(row)) is null, theirs.ETag ?? "")
            : null;
    }

    private static async Task<bool> ReadsBackAsync<T>(
        StateProof<T> proof, ReadOnlyMemory<byte> stored, CancellationToken token)
    {
        try
        {
            return await proof.FindLossAsync(stored, token) is null;
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            // Version 0.3.0 has imported states that it could not read. Such an import is replaced.
            return false;
        }
    }

    /// <summary>Serializes a state so that its grain reads it back. Orleans' binary format keeps what the store's
    /// loses.</summary>
    private async Task<StateChange> ProveAsync<T>(StateRecord state, T? value, StateProof<T> proof, CancellationToken token)
    {
        StateChange change = states.Write(state, value);
        if (await proof.FindLossAsync(change.Value!.Value, token) is not { } member) return change;
        if (binary.TryWrite(value) is { } bytes && bytes.Length <= states.Options.MaxStateBytes
            && states.Options.FormerSerializerOf?.Invoke(bytes) is OrleansGrainStorageSerializer
            && await proof.FindLossAsync(bytes, token) is null) return change with { Value = bytes };
        throw new InvalidDataException($"The state '{state.Name}' of {state.Grain} was not copied, because the store's "
            + $"serializer would change its '{member}'. Give the store's storage a GrainStorageSerializer that keeps it.");
    }

    private async Task<GrainState<T>> ReadOtherAsync<T>(StateRecord state, CancellationToken token)
    {
        var theirs = new GrainState<T>();
        await other.ReadStateAsync(state.Name, state.Grain, theirs, token);
        return theirs;
    }

    /// <summary>The providers may have different serializers, so both states are read, and written with one.</summary>
    private bool AreEqual<T>(StateRecord state, StoredRecord? own, GrainState<T> theirs) => own?.Value is { } bytes
        ? theirs.RecordExists
            && state.Serialize(state.Deserialize<T>(bytes, states.Options), states.Options, UnknownMembers.LeftOut).Span
                .SequenceEqual(state.Serialize(theirs.State, states.Options).Span)
        : !theirs.RecordExists;
}
