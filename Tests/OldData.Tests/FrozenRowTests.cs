using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Opens one row of each form that 0.9.0 has added. Never change these keys and bytes.</summary>
public sealed class FrozenRowTests
{
    [Fact]
    public void The_receipt_of_a_named_call_has_its_hash_behind_the_outcome()
    {
        byte[] row = Convert.FromHexString(
            "0102AABB21010203000102030405060708090A0B0C0D0E0F0900000000000000016E616D6532");

        CallReceipt receipt = CallReceipt.Decode("receipt"u8.ToArray(), row);

        Assert.Equal([0xAA, 0xBB], receipt.Fingerprint);
        Assert.Equal([1, 2, 3], receipt.Outcome);
        Assert.Equal(new NameUse(new UInt128(0x0F0E0D0C0B0A0908, 0x0706050403020100), IsOpen: true, 9), receipt.Name);
        Assert.Equal(row, receipt.Encode());
    }

    [Fact]
    public void The_log_of_a_class_has_what_its_builds_have_declared()
    {
        using SharedRows rows = Open("classes/shop/Shop.Cart%28log%29",
            "010800000000044E616D650100000008316132623363346400000000044F7765640200000009446562740A4F77656403"
            + "0000000346617804000000044F77656405000000044E616D6506000000084F7765640A313030");

        var log = new MemberLog(new ClassRow("", rows.IdsOf(["Shop.Cart" + MemberLog.Suffix])));

        Assert.Equal((false, true), (log.WasAdded("Name"), log.WasAdded("Owed")));
        Assert.True(log.AreOneMember("Debt", "Owed"));
        Assert.True(log.IsRemoved("Fax"));
        Assert.Equal([NewerMembers.Keep], log.DeclarationsOf("Owed"));
        Assert.Equal([NewerMembers.Drop], log.DeclarationsOf("Name"));
        Assert.Equal(["100"], log.InitialValuesOf("Owed"));
    }

    [Theory, InlineData("binary", "Binary"), InlineData("text", "Text"), InlineData("other", "Other")]
    public void The_history_of_a_class_belongs_to_its_format(string folder, string name)
    {
        var format = Enum.Parse<StoredFormat>(name);
        using SharedRows rows = Open($"builds/shop/{folder}/Shop.Cart",
            "010108316132623363346401083565366637613862040130014106000131014C0700013201530801013301440902");

        TypeHistory history = rows.HistoryOf((format, "Shop.Cart"))!;

        Assert.Equal([(format, "Shop.Cart")], rows.DescribedTypes);
        Assert.Equal(["1a2b3c4d"], history.Served);
        Assert.Equal(["5e6f7a8b"], history.Retired);
        Assert.Equal(
            ["0 A Array Present", "1 L List Present", "2 S Set Dropped", "3 D Dictionary Replaced"],
            history.Members.Select(past => $"{past.Member.Id} {past.Member.Name} {past.Member.Form} {past.Fate}"));
    }

    [Fact]
    public void The_layout_of_a_class_has_its_bases_and_the_types_of_its_members()
    {
        using SharedRows rows = Open("builds/shop/other/Shop.Cart%28layout%29",
            "010108316132623363346400030B53686F702E456E746974790728626173657329000011725B6E5D0A53797374656D2E"
            + "496E74333206436F756E747300000953686F702E4361727406286E616D65290000");

        Dictionary<string, string> layout = rows.HistoryOf((StoredFormat.Other, "Shop.Cart" + TypeLayout.Suffix))!
            .Members.ToDictionary(past => past.Member.Name, past => past.Member.Id);

        Assert.Equal(("Shop.Entity", "Shop.Cart"), (layout[TypeLayout.Bases], layout[TypeLayout.FullName]));
        Assert.Null(TypeLayout.WhyUnreadable(layout["Counts"], typeof(int?[]), StoredFormat.Json));
        Assert.Contains("it was nullable",
            TypeLayout.WhyUnreadable(layout["Counts"], typeof(List<int>), StoredFormat.Json));
    }

    [Fact]
    public void The_classes_that_a_state_has_given_up_are_found_by_its_path()
    {
        using SharedRows rows = Open("builds/shop/state9a1c7db4%28classes%29", "0100010C53797374656D2E496E74363400");
        var kind = new DeclaredKind(DeclaredKind.Grains, new("shop", "Default", "cart", "cart"), "System.Int32");

        TypeHistory? history = rows.HistoryOf((StoredFormat.Json, StoredRoots.RetiredRowOf(kind)));

        Assert.Equal(["System.Int64"], history!.Retired);
    }

    private static SharedRows Open(string key, string row)
    {
        var rows = new SharedRows("shop");
        rows.Take($"~orleans/{key}", Convert.FromHexString(row));
        return rows;
    }
}
