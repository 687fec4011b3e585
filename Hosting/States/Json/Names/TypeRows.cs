using Microsoft.Extensions.Options;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Keeps a <see cref="TypeRow"/> in the store for the enums and classes that this silo's states use.
/// Thread-safe.</summary>
/// <remarks>Invariant: a silo stores an enum's row before it stores a state in JSON with that enum. So a backup that
/// has the state has the row too.</remarks>
internal sealed class TypeRows(
    Late<IKeyValueStore> store, IOptions<ClusterOptions> cluster, ProviderRuntime runtime, StateJsonLog log)
{
    public PendingRows<TypeRow> Rows { get; } = new(runtime, (row, consistency, token) =>
        SaveAsync(store.GetStore(), cluster.Value.ServiceId, log, row, consistency, token));

    // A subclass's contract may lack members of its base class, so one class can come in parts.
    public void Add(TypeRow row) =>
        Rows.Add(row.Type, known => row.Present is [] || known?.Covers(row) == true ? null : known?.After(row) ?? row);

    public void Add(JsonObjectContract contract)
    {
        foreach (TypeRow row in TypeRow.OfClass(contract)) Add(row);
    }

    /// <summary>Does nothing for another type than an enum of the application.</summary>
    public void AddEnum(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (TypeRow.IsOwnEnum(type)) Add(TypeRow.OfEnum(type));
    }

    private static async Task SaveAsync(IKeyValueStore store, string service, StateJsonLog log, TypeRow own,
        Consistency consistency, CancellationToken token)
    {
        byte[] key = ProviderKeys.Encode(TypeRow.PrefixOf(service) + ProviderKeys.Part(own.Type));
        try
        {
            for (; ; consistency = default)
            {
                VersionedValue? read = await store.ReadAsync(key, new ReadOptions(Consistency: consistency), token);
                TypeRow? stored = read is null ? null : TypeRow.Decode(own.Type, key, read.Value);
                if (stored?.Covers(own) == true
                    || await store.TryPutAsync(key, (stored?.After(own) ?? own).Encode(), read?.Version ?? 0, token))
                    return;
            }
        }
        catch (InvalidDataException failure)
        {
            log.CannotSave(failure.Message);
        }
    }
}
