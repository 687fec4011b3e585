using System.Security.Cryptography;
using Orleans.Raft.EventSourcing;
using Orleans.Raft.Extensions;
using Orleans.Raft.Journaling;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Feeds damaged rows to the providers' parsers.</summary>
public sealed class RowFuzzTests
{
    private static readonly byte[] Key = [.. "key"u8];
    private static readonly StreamName Stream = new("space", "k\u00ff");
    private static readonly DateTimeOffset Time = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);
    private static readonly Guid Id = new("00112233-4455-6677-8899-aabbccddeeff");

    /// <summary>A valid row of each kind, and a function that reads and writes it again.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> Formats = new()
    {
        ["event"] = (new EventRow(Stream, Time, [1], [[2, 3], []]) { OnlyFor = Id }.Encode(),
            row => EventRow.Decode(Key, row).Encode()),
        ["dead letter"] = (new DeadLetterRow("s", "g", Time, "why", [1]).Encode(), row => DeadLetterRow.Decode(Key, row)
            .Encode()),
        ["layout"] = (new StreamLayout("s", "p", 8).Encode(), row => StreamLayout.Decode(Key, row).Encode()),
        ["reader"] = (
            new ReaderRecord(Id, "silo", new(9, 90), new(1, 10), 2, [new(Stream, new(3, 1), 5, [(Id, new(4))])])
            .Encode(),
            row => ReaderRecord.Decode(Key, row).Encode()),
        ["index"] =
            (IndexEntry.Encode([new(3, 200), new(700, 1)]), row => IndexEntry.Encode(IndexEntry.Decode(Key, row))),
        ["segment"] = (new Segment(new(9, 90), Time, [(Id, 9)]).Encode(), row => Segment.Decode(Key, row).Encode()),
        ["catalog"] = (new CatalogRow("j", "json", new() { ["a"] = "1", ["b"] = "2" }).Encode(),
            row => CatalogRow.Decode(Key, RecordHead.Inline(row, stamp: 0)).Row.Encode()),
        ["log head"] = (new LogHead(1, 7, [(Id, 3)]).Encode(), row => LogHead.Decode(Key, row).Encode()),
        ["snapshot"] = (new Snapshot(7, new byte[] { 1, 2 }, []).Encode(), row => Snapshot.Decode(Key, row).Encode()),
        ["shape"] = (new ShapeRow(Id, ["hash", "class"]).Encode(), row => ShapeRow.Decode(Key, row).Encode()),
        ["ties"] = (new StateTies([(3, [1, 2])], new(Time, Time, -5, true)).Encode(),
            row => StateTies.Decode(Key, row).Encode()),
        ["indexes"] = (
            IndexCatalog.Empty.Add(new("class", "name", true), [new StateKind("s", "p", "t", "n").Prefix]).Encode(),
            row => IndexCatalog.Decode(Key, row).Encode()),
        ["reminder"] = (new ReminderRow([1], [2], "name", Time.UtcDateTime, TimeSpan.FromDays(1), "e").Encode(),
            row => ReminderRow.Decode(Key, row).Encode()),
        ["class"] = (new States.ClassRow("c", [(0, "a"), (-1, "b")]).Encode(),
            row => States.ClassRow.Decode("c", Key, row).Encode()),
    };

    /// <summary>Like <see cref="Formats"/>, for the rows of moves.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> MoveFormats = new()
    {
        ["kept"] = (new KeptRow("row", true, [1, 2]).Encode(), row => KeptRow.Decode(Key, row).Encode()),
        ["account"] = (new MoveAccount("copying", Time, [("equal", 7)], ["why"]).Encode(),
            row => MoveAccount.Decode(Key, row).Encode()),
        ["sample"] = (Migration.ReadSample.Encode(new(GrainId.Create("type", "key"), "name")),
            row => Migration.ReadSample.Encode(Migration.ReadSample.Decode(Key, row))),
    };

    /// <summary>Like <see cref="Formats"/>, for histories and feeds.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> RecordingFormats = new()
    {
        ["feed event"] = (RecordedFormatTests.Event.Encode(), row => FeedEvent.Decode(row).Encode()),
        ["history key"] = (RecordedFormatTests.Key.Of(RecordedFormatTests.State), row => HistoryKey.Parse(row).Of(RecordedFormatTests.State)),
        ["spans"] = (HistorySpan.Encode([new("kind", 3, Time, TimeSpan.FromDays(1))]),
            row => HistorySpan.Encode(HistorySpan.Decode(Key, row))),
        ["subscriber"] = (FeedSubscribers.Encode(new(GuidId.GetGuidId(Id), default, GrainId.Create("type", "key"))),
            row => FeedSubscribers.Encode(FeedSubscribers.Decode(default, Key, row))),
        ["subscriber class"] = (new SubscriberClass("type", "namespace:a").Encode(),
            row => SubscriberClass.Decode(Key, row).Encode()),
        ["receipt"] = (new CallReceipt([1], [2, 3]).Encode(), row => CallReceipt.Decode(Key, row).Encode()),
        ["named receipt"] = (new CallReceipt([1], [2, 3]) { Name = new(7, IsOpen: true, 9) }.Encode(),
            row => CallReceipt.Decode(Key, row).Encode()),
        ["receipts' place"] = (ReceiptPlaces.Encode(RecordedFormatTests.State.Kind),
            row => ReceiptPlaces.Encode(ReceiptPlaces.Decode(Key, row))),
        ["hold"] = (new QueueHold(RefusedEvents.New, "why").Encode(), row => QueueHold.Decode(Key, row).Encode()),
        ["give up"] = (new GiveUpOrder("type/key", 7).Encode(), row => GiveUpOrder.Decode(Key, row).Encode()),
        ["recorders"] = (RecordedFormatTests.Catalog.Encode(), row => IndexCatalog.Decode(Key, row).Encode()),
    };

    /// <summary>Like <see cref="Formats"/>, for the comparisons of builds.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> RehearsalFormats = new()
    {
        ["type"] = (new States.TypeRow("t", IsEnum: true, [("a", "0"), ("b", "-1")], [("b", "1")]).Encode(),
            row => States.TypeRow.Decode("t", Key, row).Encode()),
        ["builds"] = (new States.TypeHistory(["a"], ["b"], [new(new("1", "n"), States.MemberFate.Dropped)]).Encode(),
            row => States.TypeHistory.Decode(Key, row).Encode()),
        ["compared"] = (new ComparisonRow(7, "ab", Repairs: true) { After = [1, 2] }.Encode(),
            row => ComparisonRow.Decode(Key, row).Encode()),
    };

    private static readonly StagedCall Call = new(new("account", "a"), new("account", "\u00ff"), new("I.M", [1, 2]))
    {
        Incarnation = Id,
        Number = 300,
        After = 7,
        StagedAt = Time,
        IfRefused = new("I.R", [3]),
        Refusal = new("E", "why"),
    };

    /// <summary>Like <see cref="Formats"/>, for staged calls.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> CallFormats = new()
    {
        ["call"] = (Call.Encode(), row => StagedCall.Decode(Key, row).Encode()),
        ["dead call"] = (new DeadCall(Call with { IfRefused = null, Refusal = null }, Time, new("E", "why")).Encode(),
            row => DeadCall.Decode(Key, row).Encode()),
        ["call counter"] = (new CallCounter(Id, 300).Encode(), row => CallCounter.Decode(Key, row).Encode()),
        ["call mark"] = (CallMarks.Encode(300), row => CallMarks.Encode(CallMarks.Decode(Key, row))),
        ["call key"] = (CallKeys.Of("line/", 300), key => CallKeys.Of(CallKeys.Parse(key).Line, 300)),
    };

    private static readonly CollectionAddress Ledger = new(new(new("s", "p", "account", "n"), "a"), "ledger");
    private static readonly Generation Generation = new(1_800_000_000, -2);

    /// <summary>Like <see cref="Formats"/>, for collections.</summary>
    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> CollectionFormats = new()
    {
        ["collection head"] = (new CollectionHead(Generation, 300, 7, CollectionHead.StartOf([1, 2])).Encode(),
            row => CollectionHead.Decode(Key, row).Encode()),
        ["entry"] = (new EntryRow(new byte[] { 1, 0 }, "{}"u8.ToArray()).Encode(),
            row => EntryRow.Decode(Key, row).Encode()),
        ["entry key"] = (Grains.Interfaces.IndexValues.Encode((-1.5, "aé", true, Time, TimeSpan.Zero, Id, 1200)),
            key => KeyItems.Describe(key) is [] ? [] : key),
        ["entry prefix"] = (Ledger.PrefixOf(Generation),
            key => CollectionAddress.ParseEntry(key)?.Address.PrefixOf(Generation) ?? []),
        ["head key"] = (Ledger.HeadKey, key => CollectionAddress.ParseHead(key)?.HeadKey ?? []),
        ["cleared entries"] = (ClearedEntries.Encode(Ledger.PrefixOf(Generation)),
            row => ClearedEntries.Encode(ClearedEntries.Decode(Key, row))),
    };

    private static readonly Dictionary<string, (byte[] Row, Func<byte[], byte[]> Recode)> AllFormats = Formats
        .Concat(MoveFormats).Concat(RecordingFormats).Concat(RehearsalFormats).Concat(CallFormats)
        .Concat(CollectionFormats).ToDictionary();

    public static TheoryData<string> Names => [.. AllFormats.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_damaged_row_is_read_or_refused_in_bounded_memory(string format)
    {
        (byte[] valid, Func<byte[], byte[]> recode) = AllFormats[format];
        Assert.Equal(valid, recode(valid));
        int inputs = int.TryParse(Environment.GetEnvironmentVariable("FUZZ_INPUTS"), out int given) ? given : 1000;
        for (int seed = 0; seed < inputs; seed++)
        {
            byte[] row = Damage(valid, new Random(seed));
            long before = GC.GetAllocatedBytesForCurrentThread();
            Exception? failure = Record.Exception(() => recode(row));
            Assert.True(failure is null or InvalidDataException, $"seed {seed}, {Convert.ToHexString(row)}: {failure}");
            Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 1 << 20, $"seed {seed} allocates too much");
        }
    }

    /// <summary>These rows are in users' stores.</summary>
    [Fact]
    public void The_rows_keep_their_bytes() => Assert.Equal(
        "822C5A96BCC4CC77", Convert.ToHexString(SHA256.HashData(
            [.. Formats.Values.SelectMany(format => format.Row), .. Stream.Hash.ToByteArray()]))[..16]);

    [Theory]
    [InlineData("call", "01076163636F756E740161076163636F756E7401FF03492E4D020102"
        + "33221100554477668899AABBCCDDEEFFAC020780A0F1C2B1340103492E52010301014503776879")]
    [InlineData("dead call", "01076163636F756E740161076163636F756E7401FF03492E4D020102"
        + "33221100554477668899AABBCCDDEEFFAC020780A0F1C2B134000080A0F1C2B134014503776879")]
    [InlineData("call counter", "0133221100554477668899AABBCCDDEEFFAC02")]
    [InlineData("call mark", "01AC02")]
    public void The_rows_of_staged_calls_keep_their_bytes(string format, string bytes) =>
        Assert.Equal(bytes, Convert.ToHexString(CallFormats[format].Row));

    [Fact]
    public void The_receipt_of_a_named_call_keeps_its_bytes() => Assert.Equal(
        "01" + "0101" + "20" + "0203" + "07000000000000000000000000000000" + "0900000000000000" + "01" + "6E616D6532",
        Convert.ToHexString(RecordingFormats["named receipt"].Row));

    [Fact]
    public void The_rows_of_staged_calls_keep_their_keys()
    {
        var place = new StateAddress(new("s", "p", "account", "n"), "a");
        string bucket = $"~orleans/grains/s/p/account/n/{place.Bucket:x3}", id = "00112233445566778899aabbccddeeff";
        byte[] waiting = CallKeys.Of(CallKeys.LineOf(CallKeys.OutboxOf(place), Call), Call.Number);
        Assert.Equal($"{bucket}/!calls/{id}/7:account:%ff/000000000000012c", ProviderKeys.Describe(waiting));
        Assert.Equal($"{bucket}/a/sent", ProviderKeys.Describe(CallKeys.CounterOf(place)));
        Assert.Equal($"{bucket}/a/heard/{id}", ProviderKeys.Describe(CallKeys.MarkOf(place, Id)));
        Assert.Equal("~orleans/calls/s/places/account", ProviderKeys.Describe(CallKeys.PlaceOf(place.Kind)));
        Assert.Equal($"~orleans/calls/s/dead/{id}-300", new CallKeys("s").DeadLetters + Call.Id);
        Assert.Equal("~orleans/calls/s/repeated/!calls/", new CallKeys("s").Repeated);
    }

    [Theory]
    [InlineData("collection head", "01" + "00D2496B" + "FEFFFFFFFFFFFFFF" + "2C01000000000000" + "0700000000000000"
        + "0000000000000201" + "0000000000000000")]
    [InlineData("entry", "01" + "020100" + "7B7D")]
    [InlineData("entry key", "06FC16CECAFF" + "0A628000E900" + "03" + "0B88DF72DD8DAA8000"
        + "0C8000000000000000" + "0D00112233445566778899AABBCCDDEEFF" + "0803EC313200")]
    public void The_rows_of_collections_keep_their_bytes(string format, string bytes) =>
        Assert.Equal(bytes, Convert.ToHexString(CollectionFormats[format].Row));

    [Fact]
    public void The_rows_of_collections_keep_their_keys()
    {
        const string Kind = "~orleans/grains/s/p/account/n", Named = "a/ledger/6b49d200fffffffffffffffe";
        int bucket = Ledger.Place.Bucket;
        byte[] prefix = ProviderKeys.Encode($"{Kind}/{bucket - 1:x3}~/{Named}/");
        Assert.Equal(prefix, Ledger.PrefixOf(Generation));
        Assert.Equal("---~", KeyValue.StateSplits.EntriesOf(bucket: 0));
        Assert.Equal($"{Kind}/{bucket:x3}/a/entries/ledger", ProviderKeys.Describe(Ledger.HeadKey));
        Assert.Equal("~orleans/collections/places/s/account/ledger",
            ProviderKeys.Describe(CollectionPlaces.KeyOf(Ledger)));
        Assert.Equal([1, (byte)prefix.Length, .. prefix], CollectionFormats["cleared entries"].Row);
        var clear = new WritePlan();
        ClearedEntries.Add(clear, Ledger, Generation);
        Assert.Equal($"~orleans/collections/cleared/s/account/{Named}",
            ProviderKeys.Describe(clear.Writes[0].Write.Key));
    }

    private static byte[] Damage(byte[] valid, Random random)
    {
        List<byte> row = [.. valid];
        for (int changes = 1 + random.Next(3); changes > 0 && row.Count > 0; changes--)
        {
            int at = random.Next(row.Count);
            switch (random.Next(4))
            {
                case 0: row[at] = (byte)random.Next(256); break;
                case 1: row.RemoveRange(at, random.Next(row.Count - at + 1)); break;
                case 2: row.InsertRange(at, [255, 255, 255, 255, (byte)random.Next(16)]); break;
                default: row[at] ^= (byte)(1 << random.Next(8)); break;
            }
        }
        return [.. row];
    }
}
