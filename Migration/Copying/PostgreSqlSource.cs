using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Orleans.Raft.Migration;

/// <summary>
/// A row of Orleans' ADO.NET storage has the state's name, but no grain type. It has a key as two numbers and a text,
/// and a text key that looks like a number or a GUID is stored as one.
/// </summary>
internal sealed partial class PostgreSqlSource(DbDataSource database) : StateSource
{
    // The table has an index on the hash, and no primary key.
    private const string Query = """
        select grainidhash, graintypestring, grainidn0, grainidn1, grainidextensionstring,
            substring(payloadbinary from 1 for 500)
        from orleansstorage where serviceid = @service and grainidhash > @after and length(payloadbinary) > 0
        order by grainidhash fetch first (@rows) rows with ties
        """;

    /// <summary>Finds the grains that a row can belong to.</summary>
    /// <param name="named">The states with the row's name.</param>
    /// <param name="start">The first bytes of the state.</param>
    public static ListedState Describe(string name, KnownState[] named, long n0, long n1, string? text, byte[] start)
    {
        var guid = new Guid([.. BitConverter.GetBytes(n0), .. BitConverter.GetBytes(n1)]);
        IdSpan asGuid = GrainIdKeyExtensions.CreateGuidKey(guid, text);
        IdSpan asNumber = GrainIdKeyExtensions.CreateIntegerKey(n1, text);
        bool isText = n0 == 0 && n1 == 0 && text is not null;
        IdSpan asText = isText ? IdSpan.Create(text!) : n0 == 0 ? asNumber : asGuid;

        (KnownState State, GrainId Grain)[] candidates = [.. named.Select(state => (State: state, Key: KeyFor(state)))
            .Where(one => one.Key is not null)
            .Select(one => (one.State, GrainId.Create(one.State.GrainType, one.Key!.Value)))];
        // Orleans' JSON begins with the state's class.
        string stored = ClassName().Match(Encoding.UTF8.GetString(start)).Groups[1].Value;
        if (Array.FindAll(candidates, one => one.State.Declared.StateClass.FullName!.Split('`')[0] == stored)
            is [_, ..] fitting) candidates = fitting;
        return new ListedState($"'{name}' with the key {asText}", candidates, named)
        {
            IsKeyUnclear = !isText && Array.Exists(candidates, one => HasTextKey(one.State)),
            HasContent = true,
        };

        IdSpan? KeyFor(KnownState state) => HasTextKey(state) ? asText
            : Is<IGrainWithGuidCompoundKey>(state) || (Is<IGrainWithGuidKey>(state) && text is null) ? asGuid
            : n0 == 0 && (Is<IGrainWithIntegerCompoundKey>(state) || (Is<IGrainWithIntegerKey>(state) && text is null))
                ? asNumber
            : null;
    }

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        ILookup<string, KnownState> byName = known.ToLookup(state => state.Name);
        long hash = long.TryParse(after, CultureInfo.InvariantCulture, out long last) ? last : long.MinValue;
        while (true)
        {
            List<ListedState> page = [];
            await using (DbCommand command = Select(("service", serviceId), ("after", hash), ("rows", PageStates)))
            await using (DbDataReader rows = await command.ExecuteReaderAsync(token))
            {
                while (await rows.ReadAsync(token))
                {
                    (hash, string name) = (rows.GetInt32(0), rows.GetString(1));
                    page.Add(Describe(name, [.. byName[name]], rows.GetInt64(2), rows.GetInt64(3),
                        rows.GetValue(4) as string, (byte[])rows.GetValue(5)));
                }
            }
            if (page.Count == 0) yield break;
            yield return new StatePage([.. page], hash.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static bool Is<TKey>(KnownState state) => state.Declared.GrainClass.IsAssignableTo(typeof(TKey));

    private static bool HasTextKey(KnownState state) => Is<IGrainWithStringKey>(state)
        || !(Is<IGrainWithGuidKey>(state) || Is<IGrainWithGuidCompoundKey>(state) || Is<IGrainWithIntegerKey>(state)
            || Is<IGrainWithIntegerCompoundKey>(state));

    [GeneratedRegex("\"\\$type\": ?\"([^\",`]+)")]
    private static partial Regex ClassName();

    private DbCommand Select(params (string Name, object Value)[] values)
    {
        DbCommand command = database.CreateCommand(Query);
        foreach ((string name, object value) in values)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value);
            command.Parameters.Add(parameter);
        }
        return command;
    }
}
