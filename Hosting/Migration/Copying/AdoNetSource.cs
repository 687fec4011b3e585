using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>
/// A row of Orleans' ADO.NET storage has the state's name, but no grain type. So the provider gives it to every grain
/// with that key and such a state.
/// </summary>
internal sealed partial class AdoNetSource(DbDataSource database) : StateSource
{
    /// <summary>A page holds whole states, so it is smaller than those of other sources.</summary>
    private const int PageRows = 256;

    // The table has an index on the hash, and no primary key. Pages are ranges of hashes, which needs no dialect of SQL.
    private const string Query = """
        select case when ServiceId = @service then 1 else 0 end, GrainIdHash, GrainTypeString, GrainIdN0, GrainIdN1,
            GrainIdExtensionString, case when ServiceId = @service then PayloadBinary end
        from OrleansStorage where GrainIdHash >= @first and GrainIdHash <= @last
        """;

    /// <summary>Finds the grains that a row can belong to.</summary>
    /// <param name="named">The states with the row's name.</param>
    public static ListedState Describe(string name, KnownState[] named, AdoNetKey key, byte[] payload)
    {
        IdSpan asGuid = GrainIdKeyExtensions.CreateGuidKey(key.Guid, key.Text);
        IdSpan asNumber = GrainIdKeyExtensions.CreateIntegerKey(key.N1, key.Text);
        bool isText = key is { Kind: 't' or SourceKeys.AnyKind, N0: 0, N1: 0, Text: not null };
        IdSpan asText = isText ? IdSpan.Create(key.Text!) : key is { N0: 0, Kind: not 'g' } ? asNumber : asGuid;
        // Orleans' JSON begins with the state's class.
        string stored = ClassName().Match(Encoding.UTF8.GetString(payload.AsSpan(0, Math.Min(payload.Length, 500))))
            .Groups[1].Value;

        (KnownState State, GrainId Grain)[] candidates = [.. named
            .Where(state => KeyFor(state) is { IsDefault: false })
            .Select(state => (State: state, Grain: GrainId.Create(state.GrainType, KeyFor(state)!.Value)))
            .Where(one => key.Kind == SourceKeys.AnyKind || AdoNetKey.Of(one.Grain) == key)];
        var ofClass = Array.FindAll(candidates, one => KnownState.NameOf(one.State.Declared.StateClass) == stored);
        if (ofClass is not []) candidates = ofClass;
        return new ListedState($"'{name}' with the key {asText}", candidates, named)
        {
            IsKeyUnclear = !isText && Array.Exists(candidates, one => HasTextKey(one.State)),
            Row = new SourceRow(key.For(name), _ => Task.FromResult<byte[]?>(payload)),
            MayBeShared = true,
            Untyped = (name, stored),
        };

        IdSpan? KeyFor(KnownState state) => HasTextKey(state) ? asText
            : state.Is<IGrainWithGuidCompoundKey>() || (state.Is<IGrainWithGuidKey>() && key.Text is null) ? asGuid
            : key.N0 == 0
                && (state.Is<IGrainWithIntegerCompoundKey>() || (state.Is<IGrainWithIntegerKey>() && key.Text is null))
                ? asNumber
            : null;
    }

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        ILookup<string, KnownState> byName = known.ToLookup(state => SourceKeys.AdoNetName(state.Name));
        // Counting a large table can outlast the driver's timeout. So the first page is narrow enough for a billion
        // rows, and each page tells how wide the next one can be.
        long width = 1024;
        long first = int.TryParse(after, CultureInfo.InvariantCulture, out int done) ? done + 1L : int.MinValue;
        while (first <= int.MaxValue)
        {
            int last = (int)Math.Min(first + width - 1, int.MaxValue);
            StatePage page = await ReadAsync(serviceId, byName, (int)first, last, token);
            yield return page;
            int rows = Math.Max(page.States.Length + page.Foreign + page.Empty, PageRows / 8);
            (first, width) = (last + 1L, (width * PageRows / rows) + 1);
        }
    }

    private static bool HasTextKey(KnownState state) => state.Is<IGrainWithStringKey>()
        || !(state.Is<IGrainWithGuidKey>() || state.Is<IGrainWithGuidCompoundKey>() || state.Is<IGrainWithIntegerKey>()
            || state.Is<IGrainWithIntegerCompoundKey>());

    [GeneratedRegex("^\\s*\\{[^{]*?\"\\$type\": ?\"([^\",`]+)")]
    private static partial Regex ClassName();

    private async Task<StatePage> ReadAsync(
        string service, ILookup<string, KnownState> byName, int first, int last, CancellationToken token)
    {
        await using DbConnection connection = await database.OpenConnectionAsync(token);
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = Query;
        (string, object)[] values = [("service", service), ("first", first), ("last", last)];
        foreach ((string name, object value) in values)
        {
            DbParameter parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value);
            command.Parameters.Add(parameter);
        }
        (List<ListedState> page, int foreign, int empty) = ([], 0, 0);
        await using DbDataReader rows = await command.ExecuteReaderAsync(token);
        while (await rows.ReadAsync(token))
        {
            if (NumberAt(0) == 0) foreign++;
            else if (rows.GetValue(6) is DBNull or byte[] { Length: 0 }) empty++;
            else
            {
                var key = AdoNetKey.Of((int)NumberAt(1), NumberAt(3), NumberAt(4), rows.GetValue(5) as string);
                page.Add(Describe(rows.GetString(2), [.. byName[rows.GetString(2)]], key, (byte[])rows.GetValue(6)));
            }
        }
        return new StatePage([.. page], last.ToString(CultureInfo.InvariantCulture)) { Foreign = foreign, Empty = empty };

        long NumberAt(int column) => Convert.ToInt64(rows.GetValue(column), CultureInfo.InvariantCulture);
    }
}
