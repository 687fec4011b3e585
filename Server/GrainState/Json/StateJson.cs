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

    /// <remarks>Blocks for one read of the store when this silo first meets a name that the class lacks. Grains use
    /// <see cref="DeserializeAsync"/>.</remarks>
    public T? Deserialize<T>(BinaryData input)
    {
        T? state;
        while (!TryRead(input.ToMemory(), out state, out UnknownName[] unknown))
        {
            services.GetRequiredService<ProviderRuntime>().Start(() => LookUpAsync(unknown, CancellationToken.None))
                .GetAwaiter().GetResult();
        }
        return state;
    }

    public async ValueTask<T?> DeserializeAsync<T>(ReadOnlyMemory<byte> stored, CancellationToken token)
    {
        T? state;
        while (!TryRead(stored, out state, out UnknownName[] unknown)) await LookUpAsync(unknown, token);
        return state;
    }

    private async Task LookUpAsync(UnknownName[] unknown, CancellationToken token)
    {
        foreach (IGrouping<ClassMembers, UnknownName> some in unknown.GroupBy(name => name.Class))
        {
            var rows = new List<ClassRow>();
            foreach (ClassRow own in some.Key.Rows) rows.Add(await Codecs.Names.ReadAsync(own, token));
            foreach (UnknownName name in some) some.Key.Settle(name.Name, rows);
        }
    }

    /// <returns>False if the state has names that must be looked up first.</returns>
    private bool TryRead<T>(ReadOnlyMemory<byte> stored, out T? state, out UnknownName[] unknown)
    {
        var reader = new StateReader(Codecs, stored);
        state = default;
        try
        {
            state = (T?)(Codecs.IsCompiled ? reader.Read(typeof(T)) : Codecs.Json.Read(stored.Span, typeof(T)));
        }
        catch (Exception) when (reader.Unknown.Length > 0)
        {
            // A constructor may have missed the value of a renamed member. Any other failure comes again.
        }
        unknown = reader.Unknown;
        return unknown.Length == 0;
    }

    /// <summary>With an application's own settings, only reading shows whether a state can be read.</summary>
    private byte[] WriteAndCheck(object? state, Type declared)
    {
        byte[] json = Codecs.Json.Write(state, Nullable.GetUnderlyingType(declared) ?? declared);
        try
        {
            Codecs.Json.Read(json, declared);
            return json;
        }
        catch (Exception failure)
        {
            throw new ArgumentException(
                $"A {declared} could not be read back, so nothing was written. {failure.Message}");
        }
    }
}
