using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The default format of states: Orleans' JSON, with the additions that make a state read back as it was
/// written. Whatever Orleans' own JSON serializer can read is written so that it still can.</summary>
internal sealed class StateJson(IServiceProvider services) : IGrainStorageSerializer
{
    private readonly Lazy<StateCodecs> _codecs = new(() => new StateCodecs(services));

    public StateCodecs Codecs => _codecs.Value;

    /// <summary>The names of the members must be saved before the bytes are stored.</summary>
    /// <exception cref="ArgumentException">The state could not be read back.</exception>
    public BinaryData Serialize<T>(T? input) =>
        new(Codecs.IsCompiled ? StateWriter.Write(Codecs, input, typeof(T)) : WriteAndCheck(input, typeof(T)));

    /// <remarks>Blocks for one read of the store when this silo first meets a name that it lacks. Grains use
    /// <see cref="DeserializeAsync"/>.</remarks>
    public T? Deserialize<T>(BinaryData input) => TryRead(input.ToMemory(), mayLackClass: true, out T? state, out _)
        ? state
        : services.GetRequiredService<ProviderRuntime>()
            .Start(() => DeserializeAsync<T>(input.ToMemory(), CancellationToken.None).AsTask()).GetAwaiter().GetResult();

    public async ValueTask<T?> DeserializeAsync<T>(ReadOnlyMemory<byte> stored, CancellationToken token)
    {
        T? state;
        for (bool mayLackClass = true; !TryRead(stored, mayLackClass, out state, out UnknownName[] unknown);)
        {
            await (unknown is [] ? Codecs.LearnRenamesAsync(token) : LookUpAsync(unknown, token));
            mayLackClass &= unknown is not [];
        }
        return state;
    }

    private async Task LookUpAsync(UnknownName[] unknown, CancellationToken token)
    {
        foreach (IGrouping<FormerNames, UnknownName> some in unknown.GroupBy(name => name.Class))
        {
            var rows = new List<ClassRow>();
            foreach (ClassRow own in some.Key.Rows) rows.Add(await Codecs.Names.ReadAsync(own, token));
            foreach (UnknownName name in some) some.Key.Settle(name.Name, [.. rows]);
        }
    }

    /// <param name="mayLackClass">If false, a missing class is an error.</param>
    /// <returns>False if the names of members, or else of classes, must be looked up first.</returns>
    private bool TryRead<T>(ReadOnlyMemory<byte> stored, bool mayLackClass, out T? state, out UnknownName[] unknown)
    {
        var reader = new StateReader(Codecs, stored);
        state = default;
        try
        {
            state = (T?)(Codecs.IsCompiled ? reader.Read(typeof(T)) : reader.ReadWholeByJsonNet(typeof(T)));
        }
        catch (Exception) when (reader.Unknown.Length > 0)
        {
            // An object may have lacked the value of a renamed member. Any other failure comes again.
        }
        catch (Exception failure) when (mayLackClass && failure.GetBaseException() is MissingClassException)
        {
            unknown = [];
            return false;
        }
        unknown = reader.Unknown;
        return unknown.Length == 0;
    }

    /// <summary>With an application's own settings, only reading shows whether a state can be read.</summary>
    private byte[] WriteAndCheck(object? state, Type declared)
    {
        Codecs.Log.LeavesToJsonNet(
            state?.GetType() ?? declared, "the silo has JSON settings or a contract resolver of its own");
        byte[] json = Codecs.Json.Write(state, Nullable.GetUnderlyingType(declared) ?? declared);
        MemberRenamer.NoteClasses(Codecs, json, declared);
        try
        {
            Codecs.Json.Read(json, declared, isTrial: true);
            return json;
        }
        catch (Exception failure)
        {
            throw new ArgumentException(
                $"A {declared} could not be read back, so nothing was written. {failure.Message}");
        }
    }
}
