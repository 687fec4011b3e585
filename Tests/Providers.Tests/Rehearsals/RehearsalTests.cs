using System.Runtime.CompilerServices;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The host of these tests is never started. They give it the rows that an earlier build would have stored.
/// </summary>
public sealed class RehearsalTests(RehearsalTests.Build build) : IClassFixture<RehearsalTests.Build>
{
    private const string Service = "shop";
    private const string Name = "Orleans.Raft.Providers.Tests.RehearsalTests";

    private static readonly StateKind Accounts = new(Service, "Default", "rehearsed", "account");

    private readonly SortedDictionary<string, byte[]> _rows = new(StringComparer.Ordinal);
    private readonly List<BackupRow> _otherFamilies = [];

    [Fact]
    public async Task A_changed_class_is_reported_by_member_without_its_values()
    {
        PutIds(typeof(Account), (0, "Limit"), (1, "Balance"), (2, "Mail"));
        for (int i = 0; i < 1500; i++)
            PutState($"a{i}",
                $$"""{"Limit":5000,"Balance":{{(i == 7 ? "19.99" : "100")}},"Mail":"secret{{Math.Max(i, 1)}}"}""");

        string report = await RehearseAsync(passes: false);

        Assert.Contains("Checked 1,500 states", report);
        Assert.Contains(
            $"FINDING  {Name}.Account.Balance: cannot be read (a number does not fit) "
            + "in 1 state, such as rehearsed/a7\n", report);
        Assert.Matches(
            $@"FINDING  {Name}.Account.Limit: loses its value in 1,499 states, such as (rehearsed/a\d+(, |\n)){{3}}",
            report);
        Assert.Contains($"renamed  {Name}.Account.Mail: becomes Email in 1,499 states", report);
        Assert.Contains("Note: a new member that reuses an [Id]", report);
        Assert.Matches(
            $"FINDING  {Name}.Account:email: .* in 2 states, such as rehearsed/a[01], rehearsed/a[01]\n", report);
        Assert.DoesNotMatch(@"secret|5000|19\.99", report);
        Assert.Contains("5000 is gone", await RehearseAsync(passes: false, new("") { ShowsValues = true }));
    }

    [Fact]
    public async Task The_events_that_0_8_0_has_recorded_keep_the_order_of_their_parameters()
    {
        PutState("a", """{"Balance":2}""");
        PutIds(typeof(Sent), (0, "To"), (1, "From"));
        await RehearseAsync(passes: true);

        _rows[ProviderKeys.Prefix("streams", Service) + "events/layout"] = [];

        Assert.Matches("FINDING .*Sent.From: .*it had the id 1, and now has 0", await RehearseAsync(passes: false));
    }

    [Fact]
    public async Task Intended_changes_are_accepted_by_name()
    {
        PutState("a", """{"Limit":1,"Balance":2}""");
        await RehearseAsync(passes: false, new("") { Accepted = ["Limit", "count.Limit"] });
        string report = await RehearseAsync(passes: true, new("") { Accepted = ["Account.Limit", "Account.Other"] });
        Assert.Contains($"accepted {Name}.Account.Limit", report);
        Assert.Contains("'Account.Other' is accepted, but no finding", report);
    }

    [Fact]
    public async Task The_key_of_a_dictionary_that_became_a_class_is_printed_only_on_request()
    {
        PutState(
            "a", $$"""{"$type":"{{typeof(Account)}}, {{GetType().Assembly.GetName().Name}}","Balance":2,"bob":1}""");
        string report = await RehearseAsync(passes: false);
        Assert.Matches($@"FINDING  {Name}.Account\.\?: loses its value.*\nNote: '\.\?' stands for", report);
        Assert.DoesNotContain("bob", report);
        Assert.Contains("Account.bob: loses", await RehearseAsync(passes: false, new("") { ShowsValues = true }));
    }

    /// <summary>The record has lost its first parameter, and the deliberate bug gives Balance that value.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task A_reader_that_takes_positions_for_ids_is_found(bool hasBug)
    {
        using var own = new Build();
        var json = (StateJson)own.Services
            .GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey);
        json.Codecs.Names.TakesPositionsForIds = hasBug;
        PutIds(typeof(Misread), (0, "Limit"), (1, "Balance"));
        _rows[ProviderKeys.Prefix("classes", Service) + ProviderKeys.Part(typeof(Misread).FullName!)] =
            new ClassRow("", [(-1, "Limit"), (-2, "Balance")]).Encode();
        _rows[new StateAddress(Accounts with { Name = "misread" }, "a").Path] =
            RecordHead.Inline("""{"Limit":5000,"Balance":100}"""u8, 0);

        string report =
            await RehearseAsync(passes: !hasBug, new("") { ShowsValues = true, Accepted = ["Misread.Limit"] }, own);

        if (!hasBug) return;
        Assert.Matches(
            $"FINDING  {Name}.Misread.Balance: changes its value in 1 state, such as rehearsed/a\n.*100 becomes 5000",
            report);
    }

    [Fact]
    public async Task A_rehearsal_that_checks_nothing_does_not_pass()
    {
        Assert.Contains("no state, event or snapshot",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => RehearseAsync(passes: false))).Message);
        _rows[new StateAddress(Accounts, "cleared").Path] = RecordHead.Cleared(0);
        await Assert.ThrowsAsync<InvalidOperationException>(() => RehearseAsync(passes: false));
    }

    [Fact]
    public async Task Rows_that_are_not_checked_are_reported()
    {
        PutState("a", """{"Balance":2}""");
        _rows[ProviderKeys.Describe(Accounts.GuardKey(1))] = _rows[$"{Accounts.Prefix}zzz/a"] = [];
        Assert.Contains("Note: 1 row with an unknown form of key", await RehearseAsync(passes: true));

        string log = ProviderKeys.Describe(new GrainKeys("events", Service, "Gone").Of(GrainId.Create("sum", "1")));
        _rows[$"{log}head"] = RecordHead.Inline(new LogHead(1, 2, []).Encode(), 0);
        Assert.Matches("FINDING  events/Gone: .*no such event store.* sum/1", await RehearseAsync(passes: false));
        await RehearseAsync(passes: true, new("") { Accepted = ["events/Gone"] });
    }

    [Fact]
    public async Task All_rows_that_the_providers_write_beside_a_state_are_known()
    {
        PutState("a", """{"Balance":2}""");
        var address = new StateAddress(Accounts, "a") { OldHash = 1 };
        byte[][] keys = [HistoryKey.StartKey(address), .. KeysOf(address), .. KeysOf(Accounts)];
        Assert.Contains(address.TiesKey, keys);
        foreach (byte[] key in keys.Where(key => !key.SequenceEqual(address.OldRowKey)))
            _rows.TryAdd(ProviderKeys.Describe(key), RowFormat.Write(writer => writer.Write("")));
        _rows[$"{ProviderKeys.Prefix("reminders", Service)}a"] = _rows[$"{ProviderKeys.Root}restore"] = [];
        Assert.DoesNotContain("unknown form", await RehearseAsync(passes: true));

        _rows[$"{address.Path}/newer"] = _rows[$"{ProviderKeys.Root}newer/a"] = [];
        Assert.Contains("Note: 2 rows with an unknown form of key", await RehearseAsync(passes: true));

        static IEnumerable<byte[]> KeysOf(object owner) => owner.GetType().GetProperties()
            .Where(property => property.Name.EndsWith("Key", StringComparison.Ordinal))
            .Select(property => property.GetValue(owner)).OfType<byte[]>();
    }

    [Fact]
    public async Task Transactional_states_have_no_unique_index()
    {
        byte[] row = RecordHead.Inline(build.Services.GetRequiredService<Serializer>().SerializeToArray(
            TransactionalRecord.Empty with { Pending = [new(1, "", default, default, """{"Value":1}"""u8.ToArray())] }),
            0);
        var keys = new GrainKeys("transactional", Service, "Default");
        foreach (string grain in (string[])["a", "b"])
            _rows[ProviderKeys.Describe(keys.Of(GrainId.Create("rehearsed", grain), "sum"))] = row;
        Assert.Contains("Checked 2 states", await RehearseAsync(passes: true));
    }

    [Fact]
    public void Chunks_are_found_although_their_keys_are_not_in_memory()
    {
        using var shared = new SharedRows(Service);
        byte[] value = [.. Enumerable.Range(0, 300).Select(i => (byte)i)];
        ChunkSet[] sets = [.. Enumerable.Range(1, 40).Select(size => new ChunkSet(Guid.NewGuid(), value.Length, size))];
        WeakReference[] keys = TakeChunks(shared, sets, value);

        GC.Collect();

        Assert.InRange(keys.Count(key => key.IsAlive), 0, 1);
        Assert.All(sets, set => Assert.Equal(value, shared.ValueOf("key", RecordHead.Chunked(set, 0))?.ToArray()));
        Assert.Throws<InvalidDataException>(() =>
            shared.ValueOf("key", RecordHead.Chunked(sets[0] with { Id = Guid.NewGuid() }, 0)));
    }

    [Fact]
    public async Task Large_old_transactional_and_binary_states_are_checked_and_cleared_ones_are_not()
    {
        byte[] json = """{"Gone":1,"$defaults":"$null"}"""u8.ToArray();
        var chunks = new ChunkSet(Guid.NewGuid(), json.Length, 4);
        for (int i = 0; i < chunks.Count; i++) _rows[ProviderKeys.Describe(chunks.KeyOf(i))] = json[chunks.RangeOf(i)];
        _rows[new StateAddress(Accounts, "large").Path] = RecordHead.Chunked(chunks, 0);
        _rows[new StateAddress(Accounts, "cleared").Path] = RecordHead.Cleared(0);
        _rows[ProviderKeys.Describe(new StateAddress(Accounts, "old") { OldHash = 1 }.OldRowKey)] =
            RecordHead.Inline(json, 0);
        var serializer = build.Services.GetRequiredService<Serializer>();
        _rows[new StateAddress(Accounts, "binary").Path] =
            RecordHead.Inline(new OrleansGrainStorageSerializer(serializer).Serialize(new Account(1, null)), 0);
        _rows[ProviderKeys.Describe(new GrainKeys("transactional", Service, "Default")
            .Of(GrainId.Create("rehearsed", "t"), "sum"))] = RecordHead.Inline(
            serializer.SerializeToArray(
                TransactionalRecord.Empty with { Pending = [new(1, "", default, default, json)] }), 0);

        string report = await RehearseAsync(passes: false);

        Assert.Matches("Checked 4 states.*\nNote: 1 state only read and written", report);
        Assert.Contains("Account.Gone: loses its value in 2 states, such as rehearsed/large, rehearsed/old", report);
        Assert.Contains("Sum.Gone: loses its value in 1 state, such as rehearsed/t", report);
        _rows[StateLayout.Root + Service] = [(byte)LayoutStage.Moved];
        Assert.Contains("Checked 3 states", await RehearseAsync(passes: false));
    }

    [Fact]
    public async Task A_state_that_no_grain_would_read_is_a_finding()
    {
        foreach (StateKind kind in (StateKind[])[Accounts with { Type = "gone" }, Accounts with { Name = "former" },
            Accounts with { Name = "own" }])
            _rows[new StateAddress(kind, "a").Path] = RecordHead.Inline("""{"Value":1}"""u8, 0);
        _rows[ProviderKeys.Describe((Accounts with { Name = "own" }).ClassKey)] =
            RowFormat.Write(writer => writer.Write($"{typeof(Sum)}"));
        string report = await RehearseAsync(passes: false);
        Assert.Matches(
            "FINDING  gone/account: is read by no grain.*\nFINDING  rehearsed/former: .*\nFailed with 2 findings",
            report);
    }

    [Theory]
    [InlineData(0, "Checked 0 states, 2 events, 0 snapshots.\nNote: 1 snapshot of a changed class")]
    [InlineData(1, "Sum.Gone: loses its value in 1 snapshot")]
    public async Task Events_are_checked_and_so_is_a_snapshot_that_they_cannot_replace(int firstEvent, string expected)
    {
        string log = ProviderKeys.Describe(new GrainKeys("events", Service, "Default").Of(GrainId.Create("sum", "1")));
        _rows[$"{log}head"] = RecordHead.Inline(new LogHead(1, 2, []).Encode(), 0);
        byte[] stored = Encoding.UTF8.GetBytes(
            $$"""{"$type":"{{typeof(Added)}}, {{typeof(Added).Assembly.GetName().Name}}","By":"ann","$defaults":""}""");
        for (int i = firstEvent; i < 3; i++)
            _rows[$"{log}log/00000001/{i:x8}"] = _rows[$"{log}log/00000000/{i:x8}"] = stored;
        _rows[$"{log}snapshot/00000001"] =
            RecordHead.Inline(new Snapshot(2, """{"Gone":1,"$defaults":""}"""u8.ToArray(), []).Encode(), 0);
        _rows[$"{log}snapshot/00000001/shape"] = RecordHead.Inline(new ShapeRow(default, ["other"]).Encode(), 0);

        string report = await RehearseAsync(passes: false);

        Assert.Contains($"Added.By: loses its value in {2 - firstEvent} event", report);
        Assert.Contains(expected, report);
    }

    [Fact]
    public async Task A_staged_call_that_the_build_could_not_run_is_a_finding()
    {
        IParcelGrain parcel = build.Services.GetRequiredService<IGrainFactory>()
            .GetGrain<IParcelGrain>(GrainId.Create("parcel", "a"));
        StagedCall good = build.Services.GetRequiredService<CallCapture>()
            .Capture(parcel.GetGrainId(), parcel, other => other.Label(new("a"))).Call
            with { StagedAt = DateTimeOffset.UnixEpoch };
        AddWaiting(good);
        AddWaiting(good with { Target = new("removed", "a"), Body = good.Body with { Method = "I.Removed" } });
        Assert.Contains("0 snapshots, 2 calls.", await RehearseAsync(passes: true));

        _rows[build.Services.GetRequiredService<AtomicTypes>().Prefix + "removed"] = [];
        _rows[new CallKeys(Service).DeadLetters + "a"] =
            new DeadCall(good with { Body = new("I.Gone", [1, 2]) }, good.StagedAt, new("E", "why")).Encode();

        string report = await RehearseAsync(passes: false);
        Assert.Contains("FINDING  I.Gone: cannot be run by this build in 1 call, such as parcel/a", report);
        Assert.Contains("FINDING  I.Removed: cannot be run by this build in 1 call, such as removed/a", report);

        void AddWaiting(StagedCall call)
        {
            byte[] key = CallKeys.Of(CallKeys.LineOf(CallKeys.OutboxOf(new(Accounts, "a")), call), number: 1);
            _otherFamilies.Add(new BackupRow(CallKeys.Family, key, call.Encode(), 1, 0));
        }
    }

    [Fact]
    public async Task An_entry_whose_key_or_value_the_build_cannot_read_is_a_finding_unless_it_is_cleared()
    {
        var books = new CollectionAddress(new(new(Service, "", "pile", ""), "a"), "books");
        (Generation live, Generation cleared) = (new(2, 0), new(1, 0));
        _rows[$"{ClearedEntries.Root}{Service}/pile/a/books/{cleared}"] =
            ClearedEntries.Encode(books.PrefixOf(cleared));
        _rows[ProviderKeys.Describe(books.HeadKey)] = new CollectionHead(live, 1, 0, UInt128.MaxValue).Encode();
        AddEntry(cleared, "secret", "[]");
        AddEntry(live, 1, """{"Title":"a"}""");
        Assert.Contains("0 snapshots, 1 entry.", await RehearseAsync(passes: true));

        AddEntry(live, 2, """{"Title":["secret"]}""");
        AddEntry(live, "secret", """{"Title":"a"}""");

        string report = await RehearseAsync(passes: false);
        Assert.Matches("FINDING  .*Book.* in 1 entry, such as pile/a", report);
        Assert.Matches("FINDING  pile/books:key.* in 1 entry, such as pile/a", report);
        Assert.DoesNotContain("secret", report);

        void AddEntry(Generation generation, object key, string json)
        {
            byte[] whole = [.. books.PrefixOf(generation), .. Grains.Interfaces.IndexValues.Encode(key)];
            byte[] row = new EntryRow(KeyDetails: default, Encoding.UTF8.GetBytes(json)).Encode();
            _otherFamilies.Add(new BackupRow(CollectionAddress.Family, whole, row, 1, 0));
        }
    }

    [Fact]
    public async Task A_backup_of_another_service_does_not_pass()
    {
        _rows[new StateAddress(Accounts with { Service = "other" }, "a").Path] = RecordHead.Inline("{}"u8, 0);
        Assert.Contains("but of 'other'",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => RehearseAsync(passes: false))).Message);
    }

    [Fact]
    public void Shared_values_are_found_with_few_in_memory()
    {
        using var claims = new UniqueClaims(maxInMemory: 2);
        for (int i = 0; i < 1000; i++)
            claims.Add($"index-{i % 2}", [BitConverter.GetBytes(i < 994 ? i : 0), BitConverter.GetBytes(i)],
                new("state", "t", $"{i}"));
        Assert.Equal(
            ["0", "994", "995", "996", "997", "998", "999"], claims.FindShared().Select(one => one.State.Key).Order());
    }

    [Theory]
    [InlineData("--OrleansRaft:Rehearse", "Rehearse is ''")]
    [InlineData("--OrleansRaft:RehearseAccept=Account.Limit", "Rehearse is ''")]
    [InlineData("--OrleansRaft:Rehearse=", "Rehearse is ''")]
    [InlineData("--OrleansRaft:Rehearse x --OrleansRaft:RehearseShowValues=yes", "true or false")]
    [InlineData("orleansraft:rehearse=ftp://x", "must be a folder")]
    public async Task A_rehearsal_that_cannot_run_says_why_and_ends_with_2(string arguments, string reason)
    {
        using var errors = new StringWriter();
        var settings = RehearsalSettings.Read(new ConfigurationBuilder().Build(), arguments.Split(' '));
        Assert.Equal(2, await RehearsalGate.RunAsync(settings!, build.Services, TextWriter.Null, errors));
        Assert.Contains(reason, $"{errors}");
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] TakeChunks(SharedRows shared, ChunkSet[] sets, byte[] value)
    {
        (string Key, byte[] Part)[] chunks =
            [.. from set in sets
                from i in Enumerable.Range(0, set.Count)
                select (ProviderKeys.Describe(set.KeyOf(i)), value[set.RangeOf(i)])];
        foreach ((string key, byte[] part) in chunks.OrderBy(one => one.Key, StringComparer.Ordinal))
            shared.Take(key, part);
        return [.. chunks.Select(one => new WeakReference(one.Key))];
    }

    private void PutState(string key, string json) =>
        _rows[new StateAddress(Accounts, key).Path] = RecordHead.Inline(Encoding.UTF8.GetBytes(json), 0);

    private void PutIds(Type type, params (int, string)[] names) =>
        _rows[ProviderKeys.Prefix("classes", Service) + ProviderKeys.Part(type.FullName + ClassRow.Parameters)] =
            new ClassRow("", names).Encode();

    private async Task<string> RehearseAsync(bool passes, RehearsalSettings? settings = null, Build? own = null)
    {
        ArraySegment<BackupRow>[] pages = [.. _rows
            .Select(row => new BackupRow(default, ProviderKeys.Encode(row.Key), row.Value, 1, 0))
            .Concat(_otherFamilies).Chunk(100)];
        using var report = new StringWriter { NewLine = "\n" };
        bool hasPassed = await ActivatorUtilities
            .CreateInstance<Rehearsal>((own ?? build).Services, ProviderRuntime.System)
            .RunAsync(pages.ToAsyncEnumerable, settings ?? new(""), report, TextWriter.Null);
        Assert.True(hasPassed == passes, $"{report}");
        return $"{report}";
    }

    public sealed class Build : IDisposable
    {
        private readonly IHost _host;

        public Build()
        {
            HostApplicationBuilder builder =
                Host.CreateEmptyApplicationBuilder(new() { Args = ["OrleansRaft:Rehearse=unused"] });
            builder.UseOrleans(silo =>
                silo.UseOrleansRaft().Configure<ClusterOptions>(cluster => cluster.ServiceId = Service)
                .AddOrleansRaftTransactionalStateStorageAsDefault().AddOrleansRaftEventStoreAsDefault()
                .AddOrleansRaftGrainStorage(AtomicCluster.Storage)
                .AddStateIndex<Sum>("value", sum => sum.Value, unique: true)
                .AddStateIndex<Account>("email", account => account.Email, unique: true));
            _host = builder.Build();
        }

        public IServiceProvider Services => _host.Services;

        public void Dispose() => _host.Dispose();
    }

    [GenerateSerializer]
    public sealed record Account([Id(1)] long Balance, [Id(2)] string? Email);

    [GenerateSerializer]
    public sealed record Misread([Id(1)] decimal Balance);

    [GenerateSerializer]
    public sealed record Sent(string From, string To);

    public interface IRehearsedGrain : IGrainWithStringKey;

    [GrainType("rehearsed")]
    public sealed class RehearsedGrain([PersistentState("account")] IPersistentState<Account> account,
        [PersistentState("misread")] IPersistentState<Misread> misread,
        [TransactionalState("sum")] ITransactionalState<Sum> sum) : Grain, IRehearsedGrain
    {
        public object[] States => [account, misread, sum];
    }
}
