using System.Globalization;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A rehearsal finds stored values that keep their form, but get another meaning.</summary>
public sealed class MeaningTests(RehearsalTests.Build build) : IClassFixture<RehearsalTests.Build>
{
    private const string Service = "shop", Name = "Orleans.Raft.Providers.Tests.MeaningTests";

    private readonly SortedDictionary<string, byte[]> _rows = new(StringComparer.Ordinal);

    public enum Status { Draft, Open, Paid }

    [Flags]
    public enum Rights : long { None = 0, Read = 1, Write = 2, Share = 4, All = 7, Owner = long.MinValue }

    [JsonConverter(typeof(StringEnumConverter))]
    public enum Size { Small, Large }

    private StateJson Json => (StateJson)build.Services
        .GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey);

    [Theory]
    [InlineData("Draft=0 Open=1 Paid=2", 2, "")]
    [InlineData("Draft=0 Open=1", 1, "")]
    [InlineData("Draft=0 Open=1 Paid=2 Cancelled=3", 2, "")]
    [InlineData("Draft=0 Open=1 Default=1", 1, "")]
    [InlineData("Draft=0", 7, "")]
    [InlineData("Open=0 Paid=1", 1, "FINDING  Status.Paid: changes its value (it reads as Open)")]
    [InlineData("Open=0 Paid=1", 0, "FINDING  Status.Open: changes its value (it reads as Draft)")]
    [InlineData("Draft=0 Held=1 Open=2 Paid=3", 1, "FINDING  Status.Held: changes its value (it reads as Open)")]
    [InlineData("Paid=3", 3, "FINDING  Status.Paid: changes its value (no member has its former number)")]
    [InlineData("Paid=2 Cancelled=3", 3, "FINDING  Status.Cancelled: loses its value (the enum no longer has it)")]
    [InlineData("Draft=0 Open=1 Settled=2", 2, "renamed  Status.Settled: becomes Paid")]
    public async Task A_stored_number_is_judged_by_its_former_name(string before, int number, string expected)
    {
        PutEnum(typeof(Status), before);
        PutState(Json.Serialize(new Order { Status = (Status)number }));
        Assert.Equal(expected, await RehearseAsync());
    }

    [Theory]
    [InlineData("None=0 Read=1 Write=2 All=3", 3, "")]
    [InlineData("Read=1 Owner=-9223372036854775808", long.MinValue + 1, "")]
    [InlineData("Read=1 Share=2", 3, "FINDING  Rights.Share: changes its value (it reads as Write)")]
    [InlineData("Read=1 Sell=8", 9, "FINDING  Rights.Sell: loses its value (the enum no longer has it)")]
    public async Task Flags_are_judged_one_by_one(string before, long number, string expected)
    {
        PutEnum(typeof(Rights), before);
        PutState(Json.Serialize(new Order { Any = (Rights)number }));
        Assert.Equal(expected, await RehearseAsync());
    }

    [Fact]
    public async Task An_enum_is_found_wherever_its_number_is_stored()
    {
        PutEnum(typeof(Status), "Paid=1");
        const Status Stored = (Status)1;
        var cycle = new Order { Status = Stored };
        cycle.Any = cycle;
        Order[] orders =
        [
            cycle, new() { Any = Stored }, new() { Any = new List<Status?> { null, Stored } },
            new() { Any = new[,] { { Stored } } }, new() { Any = (1, Stored) },
            new() { Any = KeyValuePair.Create(Stored, 1) },
            new() { Any = new Dictionary<string, Status> { ["a"] = Stored } }, new() { Any = new Hidden(Stored) },
            new() { Any = new Dictionary<(int, Status), int> { [(1, Stored)] = 1 } },
        ];
        var binary = new OrleansGrainStorageSerializer(build.Services.GetRequiredService<Serializer>());
        BinaryData[] states = [.. orders.Select(Json.Serialize), binary.Serialize(new Order { Status = Stored })];
        foreach (BinaryData state in states)
        {
            PutState(state);
            Assert.Contains("FINDING  Status.Paid: changes its value (it reads as Open)", await RehearseAsync());
        }
    }

    [Fact]
    public async Task An_enum_that_is_stored_by_name_may_change_its_numbers()
    {
        PutEnum(typeof(Status), "Paid=1 Open=2");
        PutEnum(typeof(Size), "Large=0 Small=1");
        PutState(Json.Serialize(
            new Order { Sizes = [Size.Large], Named = Status.Open, Counts = new() { [Status.Open] = 1 } }));
        Assert.Equal("", await RehearseAsync());
    }

    [Fact]
    public async Task A_key_does_not_follow_its_number_to_another_member()
    {
        PutEnum(typeof(Status), "Draft=0 Held=1 Open=2 Paid=3");
        PutIds(typeof(Status), (1, "Held"), (2, "Open"));
        PutState(new("""{"Counts":{"Held":1}}"""));
        // The build remembers the names that it has looked up.
        using var own = new RehearsalTests.Build();
        Assert.StartsWith("FINDING  Order.Counts: cannot be read", await RehearseAsync(own));
    }

    [Fact]
    public async Task A_member_that_has_got_another_enum_is_judged_by_the_former_one()
    {
        PutEnum(typeof(Status), "Draft=0 Open=1 Paid=2");
        Put(new("Shop.Stage", IsEnum: true, [("Paid", "1")], []));
        Put(new(typeof(Order).FullName!, IsEnum: false, [("Status", "Shop.Stage")], []));
        PutState(new("""{"Status":1}"""));
        Assert.Equal("FINDING  Status.Paid: changes its value (it reads as Open)", await RehearseAsync());
    }

    [Fact]
    public async Task An_enum_that_cannot_be_checked_is_named()
    {
        PutState(new("""{"Status":1}"""));
        Assert.Equal("Note: 1 state with the enum Status, which is not checked: the backup does not have its names.",
            await RehearseAsync());

        Put(new TypeRow(typeof(Status).FullName!, IsEnum: true, [("Paid", "1")], [])
            .After(TypeRow.OfEnum(typeof(Status))));
        Assert.StartsWith("Note: 1 state with a number of the enum Status that an earlier", await RehearseAsync());
    }

    [Theory]
    [InlineData("System.DateTimeOffset", 0, "FINDING  Order.At: changes its value (it was a DateTimeOffset")]
    [InlineData("System.DateTimeOffset", 1, "FINDING  Order.At: changes its value (it was a DateTimeOffset")]
    [InlineData("System.DateTime", 1, null)]
    [InlineData(null, 1, "FINDING  Order.At: changes its value (it gets this machine's offset")]
    [InlineData(null, 0, "Note: 1 state with a local time in Order.At, which is not checked")]
    public async Task A_time_that_loses_its_offset_is_a_finding(string? before, int hoursAway, string? expected)
    {
        if (before is not null) Put(new(typeof(Order).FullName!, IsEnum: false, [("At", before)], []));
        PutState(new($$"""{"At":"{{TimeAway(hoursAway)}}"}"""));
        string report = await RehearseAsync();
        if (expected is null) Assert.Empty(report);
        else Assert.StartsWith(expected, report);
    }

    [Fact]
    public async Task A_time_is_followed_into_a_renamed_list_of_tuples()
    {
        PutIds(typeof(Order), (6, "Calls"));
        Put(new(typeof(Order).FullName!, IsEnum: false, [("Calls", "System.DateTimeOffset\nSystem.Int32")], []));
        PutState(new($$"""{"Calls":[{"Item1":"{{TimeAway(0)}}","Item2":1}]}"""));
        using var own = new RehearsalTests.Build();
        Assert.Contains("FINDING  Order.Visits: changes its value (it was a DateTimeOffset", await RehearseAsync(own));
    }

    [Fact]
    public async Task A_build_passes_on_its_own_rows_without_a_note()
    {
        var contract = (JsonObjectContract)Json.Codecs.Classes.ContractOf(typeof(Order))!;
        foreach (TypeRow row in TypeRow.OfClass(contract)) Put(row);
        DateTime local = DateTime.UnixEpoch.ToLocalTime();
        PutState(Json.Serialize(new Order { Status = Status.Paid, At = local, Visits = [(local, 1)] }));
        Assert.Equal("", await RehearseAsync());
    }

    /// <summary>These rows are in users' stores and backups.</summary>
    [Fact]
    public async Task A_frozen_row_opens()
    {
        byte[] frozen = Convert.FromHexString("010102044F70656E013004506169640131010450616964022D31");
        Assert.Equal(frozen, new TypeRow("", IsEnum: true, [("Open", "0"), ("Paid", "1")], [("Paid", "-1")]).Encode());
        _rows["~orleans/types/shop/Orleans.Raft.Providers.Tests.MeaningTests+Status"] = frozen;
        PutState(new("""{"Status":1}"""));
        Assert.Equal("FINDING  Status.Paid: changes its value (it reads as Open)", await RehearseAsync());
    }

    private static string TimeAway(int hours)
    {
        var time = new DateTimeOffset(2020, 1, 2, 3, 4, 5, TimeSpan.Zero);
        TimeSpan local = TimeZoneInfo.Local.GetUtcOffset(time);
        return time.ToOffset(local + TimeSpan.FromHours(local.Ticks > 0 ? -hours : hours))
            .ToString("yyyy-MM-dd'T'HH:mm:sszzz", CultureInfo.InvariantCulture);
    }

    private void Put(TypeRow row) => _rows[TypeRow.PrefixOf(Service) + ProviderKeys.Part(row.Type)] = row.Encode();

    private void PutEnum(Type type, string members) => Put(new(type.FullName!, IsEnum: true,
        [.. members.Split(' ').Select(member => (member.Split('=')[0], member.Split('=')[1]))], []));

    private void PutIds(Type type, params (int, string)[] names) =>
        _rows[ProviderKeys.Prefix("classes", Service) + ProviderKeys.Part(type.FullName!)] =
            new ClassRow("", names).Encode();

    private void PutState(BinaryData state) =>
        _rows[new StateAddress(new(Service, "Default", "meaning", "order"), "a").Path] = RecordHead.Inline(state, 0);

    /// <returns>The report's findings and notes about the state, without the tests' namespace.</returns>
    private async Task<string> RehearseAsync(RehearsalTests.Build? own = null)
    {
        ArraySegment<BackupRow>[] pages =
            [_rows.Select(row => new BackupRow(default, Encoding.ASCII.GetBytes(row.Key), row.Value, 1, 0)).ToArray()];
        using var report = new StringWriter { NewLine = "\n" };
        bool hasPassed = await ActivatorUtilities
            .CreateInstance<Rehearsal>((own ?? build).Services, ProviderRuntime.System)
            .RunAsync(pages.ToAsyncEnumerable, new(""), report, TextWriter.Null);
        Assert.Equal(!$"{report}".Contains("FINDING"), hasPassed);
        return string.Join('\n', $"{report}".Replace($"{Name}.", "").Split('\n').Skip(1)
            .Where(line => line.Contains("1 state")).Select(line => line.Split(" in 1 state")[0]));
    }

    [GenerateSerializer]
    public sealed class Order
    {
        [Id(0)] public Status? Status { get; set; }

        [Id(1)] public object? Any { get; set; }

        [Id(2)] public List<Size>? Sizes { get; set; }

        [Id(3), JsonConverter(typeof(StringEnumConverter))] public Status? Named { get; set; }

        [Id(4)] public Dictionary<Status, int>? Counts { get; set; }

        [Id(5)] public DateTime At { get; set; }

        [Id(6)] public List<(DateTime, int)>? Visits { get; set; }
    }

    [GenerateSerializer]
    public sealed class Hidden(Status status)
    {
        [Id(0)] private readonly Status _status = status;

        public override string ToString() => $"{_status}";
    }

    public interface IMeaningGrain : IGrainWithStringKey;

    [GrainType("meaning")]
    public sealed class MeaningGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IMeaningGrain
    {
        public object State => order;
    }
}
