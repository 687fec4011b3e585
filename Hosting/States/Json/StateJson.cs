using Orleans.Raft.Extensions;
using Orleans.Storage;

namespace Orleans.Raft.States;

/// <summary>The default format of states: Orleans' JSON, with the additions that make a state read back as it was
/// written. Whatever Orleans' own JSON serializer can read is written so that it still can.</summary>
internal sealed class StateJson(Late<StateCodecs> codecs, SystemTextJsonStates textStates, ProviderRuntime runtime)
    : IGrainStorageSerializer
{
    public StateCodecs Codecs => codecs.Value;

    /// <summary>The names of the members must be saved before the bytes are stored.</summary>
    /// <exception cref="ArgumentException">The state could not be read back exactly.</exception>
    public BinaryData Serialize<T>(T? input) => SerializeFor(holder: null, input);

    /// <param name="holder">Was given to the state's read. See <see cref="UnknownMembers"/>.</param>
    /// <inheritdoc cref="Serialize{T}(T)"/>
    public BinaryData SerializeFor<T>(object? holder, T? input)
    {
        if (holder != UnknownMembers.LeftOut) Codecs.Unknown.Duplicates.RequireNone(input, holder);
        return SerializeUnstored(holder, input);
    }

    /// <summary>Gives bytes that are only compared or read back. They may lack <see cref="StoredDuplicates"/>.
    /// </summary>
    public BinaryData SerializeUnstored<T>(object? holder, T? input)
    {
        if (Codecs.IsCompiled) return new(StateWriter.Write(Codecs, input, typeof(T), holder).Finish(Codecs));
        // With an application's own settings, only a read shows what comes back.
        var written = new WrittenState(input, typeof(T),
            Codecs.Json.Write(input, Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T)), Exact: [], IsInDoubt: true);
        return new(Codecs.Unknown.AddTo(written, holder).Finish(Codecs));
    }

    /// <remarks>Blocks for one read of the store when this silo first meets a name that it lacks. Grains use
    /// <see cref="DeserializeAsync"/>.</remarks>
    public T? Deserialize<T>(BinaryData input) =>
        TryRead(input.ToMemory(), new(Codecs), mayLackClass: true, holder: null, out T? state)
        ? state
        : runtime.Start(() => DeserializeAsync<T>(input.ToMemory(), CancellationToken.None).AsTask())
            .GetAwaiter().GetResult();

    public async ValueTask<T?> DeserializeAsync<T>(
        ReadOnlyMemory<byte> stored, CancellationToken token, object? holder = null)
    {
        var names = new NameMatcher(Codecs);
        T? state;
        for (bool mayLackClass = true; !TryRead(stored, names, mayLackClass, holder, out state);)
        {
            mayLackClass &= names.Needed is not null;
            await (names.Needed is null ? Codecs.LearnRenamesAsync(token) : names.LoadAsync(token));
        }
        return state;
    }

    /// <summary>Reads what this silo has just written. That has no former names, so it never needs the store.</summary>
    public T? ReadBack<T>(ReadOnlyMemory<byte> written) =>
        (T?)Codecs.Unknown.Read(written, typeof(T), new(Codecs, mayLoad: false), holder: null);

    /// <summary>Copies a state together with what its read has left out.</summary>
    public T Copy<T>(T original)
    {
        T copy = ReadBack<T>(SerializeUnstored(holder: null, original).ToMemory())!;
        Codecs.Unknown.Duplicates.Remember(copy, holder: null, Codecs.Unknown.Duplicates.SetOf(original));
        return copy;
    }

    /// <param name="mayLackClass">If false, a missing class is an error.</param>
    /// <returns>False if the names of members, or else of classes, must be looked up first.</returns>
    private bool TryRead<T>(
        ReadOnlyMemory<byte> stored, NameMatcher names, bool mayLackClass, object? holder, out T? state)
    {
        textStates.RequireUsualNames(stored, typeof(T));
        try
        {
            state = (T?)Codecs.Unknown.Read(stored, typeof(T), names, holder);
            // An application's error handler may have caught the request.
            return names.Needed is null;
        }
        catch (Exception failure) when (
            names.Needed is not null || (mayLackClass && failure.GetBaseException() is MissingClassException))
        {
            state = default;
            return false;
        }
    }
}
