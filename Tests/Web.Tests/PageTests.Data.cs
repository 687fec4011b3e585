using Microsoft.Playwright;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>The steps in the views of data.</summary>
public sealed partial class PageTests
{
    private const string Account = """
        {"$id":"1","$type":"Shop.Account, Shop","Id":9007199254740993,"Plan":"free, \"basic\": {}","<b>7</b>":1.50,
        "Home":{"$id":"2","$type":"Shop.Address, Shop","City":"Leeds"},"Work":{"$ref":"2"},
        "Tags":{"$type":"System.String[], System.Private.CoreLib","$values":["<b>new</b>"]},
        "Photo":{"$type":"$binary","$value":"AAEC"},"$defaults":"Visits,Note","$exact":[["/Tags",1,"Keys","AA=="]]}
        """;

    private async Task EditAsync(Shop shop)
    {
        StateAddress state = Shop.AddressOf("account", "ada");
        await shop.WriteAsync(state, Account);
        foreach (string step in new[] { "Data", "account" }) await Link(step).ClickAsync();
        await Expect(Page.GetByRole(AriaRole.Columnheader))
            .ToHaveTextAsync(["Stored key", "Id", "Plan", "<b>7</b>", "Home", "Work", "Tags", "Size"]);
        await Expect(Page.GetByRole(AriaRole.Cell)).ToContainTextAsync(
            ["ada", "9007199254740993", "free", "1.50", "City: Leeds", "same as Home", "1 item"]);

        await Link("ada").ClickAsync();
        await Expect(Page.Locator(".tree")).ToContainTextAsync("binary, 3 B");
        await Expect(Page.Locator(".tree")).Not.ToContainTextAsync("$");
        await Expect(Page.Locator("main b")).ToHaveCountAsync(0);
        await Expect(Button("Edit 0")).ToHaveCountAsync(0);
        await EditValueAsync("City", "York");
        await EditValueAsync("Visits", "9007199254740995");
        string edited = Account.Replace("Leeds", "York")
            .Replace("\"$defaults\":\"Visits,Note\"", "\"Visits\":9007199254740995,\"$defaults\":\"Note\"");
        Assert.EndsWith(edited, (await site.Cluster.Client.ReadAsync(state.RowKey))!.Text);
        await CheckAsync("state");

        await Link("Raw JSON").ClickAsync();
        await Expect(Page.Locator("pre")).ToContainTextAsync("$defaults");
        await Button("Edit JSON").ClickAsync();
        ILocator text = Dialog.GetByRole(AriaRole.Textbox);
        await text.FillAsync((await text.InputValueAsync()).Replace("free", "paid").Replace("new", "old"));
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("You have changed /Tags");
        await FinishAsync("Save");
        await Expect(Page.Locator("pre")).ToContainTextAsync("paid");
        Assert.EndsWith(WithoutSpace(edited.Replace("free", "paid").Replace("new", "old")),
            WithoutSpace((await site.Cluster.Client.ReadAsync(state.RowKey))!.Text));

        static string WithoutSpace(string json) => json.Replace(" ", "").Replace("\n", "");
    }

    private async Task EditValueAsync(string member, string value)
    {
        await Button($"Edit {member}").ClickAsync();
        await Dialog.GetByRole(AriaRole.Textbox).FillAsync(value);
        await Button("Review").ClickAsync();
        await FinishAsync("Save");
        await Expect(Page.Locator(".tree")).ToContainTextAsync(value);
    }

    private async Task HandleBackgroundWorkAsync()
    {
        IKeyValueStore store = site.Cluster.Client.ForProviders();
        await Shop.AddDeadLetterAsync(store);
        await Link("Streams").ClickAsync();
        await Button("Discard mail/ada").ClickAsync();
        await FinishAsync("Discard");
        await Expect(Page.GetByText("There are none.")).ToBeVisibleAsync();
        await Shop.AddDeadLetterAsync(store);

        await Shop.AddDeadCallAsync(store);
        await Link("Calls").ClickAsync();
        await Button("Discard account/bob").ClickAsync();
        await FinishAsync("Discard");
        await Expect(Page.GetByText("No call waits as a dead letter.")).ToBeVisibleAsync();
        await Shop.AddDeadCallAsync(store);

        await Shop.AddLedgerAsync(store);
        foreach (string link in (string[])["Collections", "account", "ada", "Highest first"])
            await Link(link).ClickAsync();
        await Expect(Page.GetByText("""{"Amount":60}""")).ToBeVisibleAsync();
        await Link("Next page").ClickAsync();
        await Expect(Page.GetByText("""{"Amount":1}""")).ToBeVisibleAsync();

        var move = new MoveRows(store, new RecordStore(store), new MoveKeys("elsewhere", "Default"));
        await store.PutAsync(move.Keys.Stage, new[] { (byte)MoveStage.Moving });
        await move.WriteAccountAsync(new("copying", DateTimeOffset.UtcNow, [("visited", 700), ("failed", 0)], []), default);
        var index = new StoredIndex(1, new("Shop.Account", "plan", IsUnique: false), [Shop.AddressOf("account", "").Kind.Prefix]);
        await store.PutAsync(IndexCatalog.KeyOf("shop"), new IndexCatalog(1, [], [index], []).Encode());
        await store.PutAsync(ProviderKeys.Encode($"{StateLayout.Root}shop"), new[] { (byte)LayoutStage.Moved });
        await Link("Jobs").ClickAsync();
        await Expect(Page.GetByRole(AriaRole.Progressbar, new() { Name = "700 states so far" })).ToBeVisibleAsync();
        await Expect(Page.GetByRole(AriaRole.Progressbar, new() { NameRegex = new(@"^0 of about \d+ states$") }))
            .ToBeVisibleAsync();
    }
}
