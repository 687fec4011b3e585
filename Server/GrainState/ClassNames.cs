using System.Collections.Concurrent;
using System.Reflection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Finds the name under which the store knows a class of states. A class with an <see cref="AliasAttribute"/> keeps the
/// first one, so that its indexes outlive a rename. One row for each alias holds that name.
/// </summary>
internal sealed class ClassNames(SiloStates states)
{
    private readonly ConcurrentDictionary<Type, string> _stored = [];

    /// <summary>What <see cref="Type.ToString"/> returns, but with aliases instead of names.</summary>
    public static string AliasOf(Type type)
    {
        if (type.IsSZArray) return $"{AliasOf(type.GetElementType()!)}[]";
        if (!type.IsConstructedGenericType)
            return type.GetCustomAttributes<AliasAttribute>(inherit: false).FirstOrDefault()?.Alias ?? type.FullName!;
        return $"{AliasOf(type.GetGenericTypeDefinition())}[{string.Join(',', type.GenericTypeArguments.Select(AliasOf))}]";
    }

    public async ValueTask<string> FindAsync(Type type, CancellationToken token) =>
        _stored.TryGetValue(type, out string? known) ? known : _stored[type] = await ReadOrChooseAsync(type, token);

    /// <summary>Whether a stored name means this class.</summary>
    public async ValueTask<bool> MeansAsync(string? name, Type type, CancellationToken token) =>
        name is not null && (name == $"{type}" || name == AliasOf(type) || name == await FindAsync(type, token));

    /// <summary>A class's index as the catalog has it.</summary>
    public async ValueTask<IndexShape> ShapeOfAsync(Type type, IndexShape own, CancellationToken token) =>
        own with { Class = await FindAsync(type, token) };

    private async Task<string> ReadOrChooseAsync(Type type, CancellationToken token)
    {
        (string own, string alias) = ($"{type}", AliasOf(type));
        IKeyValueStore store = states.Rows.Store;
        byte[] key = IndexCatalog.AliasKeyOf(states.Rows.Service, alias);
        while (true)
        {
            if (await store.GetAsync(key, default, token) is { } row)
                return RowFormat.Read(key, row, reader => reader.ReadString());
            // A class without an alias has a row only if a later build has renamed it, and was rolled back.
            if (alias == own) return own;
            StoredIndex[] indexes = (await states.Rows.Catalog.ReadAsync(token)).Indexes;
            // The alias may be the former name. If it is not, and 0.3.0 has run last, only the states show that name.
            string name = (Array.Find(indexes, index => index.Shape.Class == own)
                ?? Array.Find(indexes, index => index.Shape.Class == alias)
                ?? Array.Find(indexes, index => IsFormerIndexOf(type, index)))?.Shape.Class ?? own;
            try
            {
                await store.Transaction().RequireAbsent(key).Put(key, RowFormat.Write(writer => writer.Write(name)))
                    .UseReserve().CommitAsync(token);
            }
            catch (OutcomeUnknownException failure)
            {
                // The caller's own write has not been sent.
                throw new UnavailableException(failure.Message);
            }
        }
    }

    private bool IsFormerIndexOf(Type type, StoredIndex index) =>
        !states.AllRules.Any(rules => $"{rules.Class}" == index.Shape.Class)
        && index.Kinds.Select(kind => states.Classes.FindDeclared(StateKind.Parse(kind))).OfType<Type>().Distinct()
            .SequenceEqual([type]);
}
