using System.Collections.Concurrent;
using System.Reflection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Finds the name under which the store knows a class of states. A class with an <see cref="AliasAttribute"/> keeps the
/// first one, so that its indexes outlive a rename. One row for each alias holds that name.
/// </summary>
internal sealed class ClassNames(SiloStates states, IReadOnlyDictionary<string, Type> aliases)
{
    /// <summary>Ends the stored name of a class whose own name was that of another, renamed class.</summary>
    private const string Successor = " (new)";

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
        name is not null && await FindAsync(type, token) is var stored && (name == stored
            || (!stored.EndsWith(Successor, StringComparison.Ordinal) && (name == $"{type}" || name == AliasOf(type))));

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
            bool isTaken = await IsTakenAsync(own, alias, token);
            // A class without an alias needs no row. It may find one if a later build has renamed it, and was rolled back.
            if (alias == own && !isTaken) return own;
            string name = isTaken ? own + Successor : await FindFormerNameAsync(type, token) ?? own;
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

    /// <summary>Whether another class of this build, which has been renamed, is stored under the name.</summary>
    private async Task<bool> IsTakenAsync(string name, string ownAlias, CancellationToken token)
    {
        byte[] root = IndexCatalog.AliasKeyOf(states.Rows.Service, "");
        return await states.Rows.Store.ScanAsync(KeyRange.Prefix(root), default, token).AnyAsync(row =>
            RowFormat.Read(row.Key, row.Value, reader => reader.ReadString()) == name
            && ProviderKeys.TextOf(ProviderKeys.Describe(row.Key[root.Length..])) is { } alias && alias != ownAlias
            && aliases.ContainsKey(alias.Split('[')[0]), token);
    }

    /// <summary>
    /// Looks for the class's indexes and recorders under its name, then under its alias, which may be its former name, and last for
    /// indexes by the states that they cover. That finds a class which was renamed together with the upgrade from 0.3.0.
    /// </summary>
    private async Task<string?> FindFormerNameAsync(Type type, CancellationToken token)
    {
        IndexCatalog catalog = await states.Rows.Catalog.ReadAsync(token);
        string[] names = [.. catalog.Indexes.Select(index => index.Shape.Class), .. catalog.Recorders.Select(recorder => recorder.Class)];
        return Array.Find(names, name => name == $"{type}") ?? Array.Find(names, name => name == AliasOf(type))
            ?? Array.Find(catalog.Indexes, index => IsFormerIndexOf(type, index))?.Shape.Class;
    }

    private bool IsFormerIndexOf(Type type, StoredIndex index) =>
        !states.AllRules.Any(rules => $"{rules.Class}" == index.Shape.Class)
        && index.Kinds.Select(kind => states.Classes.FindDeclared(StateKind.Parse(kind))).OfType<Type>().Distinct()
            .SequenceEqual([type]);
}
