using System.Text;
using Microsoft.Playwright;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using static Microsoft.Playwright.Assertions;

namespace Orleans.Raft.Web.Tests;

/// <summary>The page of one key.</summary>
public sealed partial class ApplicationPageTests
{
    [ProgramFact("chromium")]
    public async Task A_long_text_is_cut_between_letters_in_the_list_and_whole_on_its_page()
    {
        const string Family = "👨\u200d👩\u200d👧";
        string text = $"a\n{Family} می\u200cخواهم {string.Concat(Enumerable.Repeat("日本語Привет", 500))} the end";
        await Store.PutAsync("texts/long", text);
        await Store.PutAsync("texts/emoji", string.Concat(Enumerable.Repeat(Family, 100)));
        await Store.PutAsync("texts/hidden", "ad\u200dmin\u202e");
        await OpenAsync("data?show=keys&prefix=texts/");
        await Expect(Link("texts/long")).ToBeVisibleAsync();
        Assert.Equal(
            [$"{string.Concat(Enumerable.Repeat(Family, 37))}…", @"ad\xe2\x80\x8dmin\xe2\x80\xae", $"{text[..300]}…"],
            await Page.Locator("td[data-name=Value]").AllTextContentsAsync());
        await CheckAsync("texts");
        await Link("texts/long").ClickAsync();
        Assert.Equal(text, await Group("The value").TextContentAsync());
        await Expect(Page.Locator(".facts")).ToContainTextAsync($"{Encoding.UTF8.GetByteCount(text):N0} B");
    }

    [ProgramFact("chromium")]
    public async Task A_key_is_edited_twice_and_after_a_conflict_keeps_its_time_to_live_and_is_deleted()
    {
        const string Key = "orders/7";
        await Store.Transaction().Put(Key, """{"id":9007199254740993,"note":"a b"}""", TimeSpan.FromDays(30))
            .CommitAsync();
        await OpenAsync($"data?show=keys&key={Key}");
        Assert.Equal("{\n  \"id\": 9007199254740993,\n  \"note\": \"a b\"\n}",
            await Group("The value").TextContentAsync());
        await Expect(Page.Locator(".facts"))
            .ToHaveTextAsync($"Size36 BVersion{(await Store.ReadAsync(Key))!.Version}Time to live30 days");
        await CheckAsync("key");

        await Button("Edit").ClickAsync();
        string shown = await Field.InputValueAsync();
        await SaveAsync(shown.Replace("a b", "first"));
        await SaveAsync(shown.Replace("a b", "second"));
        await Store.Transaction().Put(Key, "theirs", TimeSpan.FromDays(30)).CommitAsync();
        await SaveAsync(shown.Replace("a b", "the third"), Changed);
        Assert.Equal("theirs", (await Store.ReadAsync(Key))!.Text);
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("Somebody else has changed it to:theirs");
        await CheckAsync("conflict");
        await ConfirmAsync("Save");
        VersionedValue stored = (await Store.ReadAsync(Key))!;
        Assert.Equal(("""{"id":9007199254740993,"note":"the third"}""", true),
            (stored.Text, stored.TimeLeft is not null));

        await CloseAsync();
        await Expect(Group("The value")).ToContainTextAsync("the third");
        await Button("Delete").ClickAsync();
        await ConfirmAsync("Delete");
        await Expect(Page.GetByText("There is no such key.")).ToBeVisibleAsync();
        Assert.Null(await Store.ReadAsync(Key));
    }

    [ProgramFact("chromium")]
    public async Task A_new_key_is_edited_until_it_has_expired_and_no_typed_text_is_lost()
    {
        const string Key = "paths/web", Path = @"C:\xampp\xdebug";
        await OpenAsync("data?show=keys&prefix=paths/");
        await Button("New key").ClickAsync();
        await Field.First.FillAsync(Key);
        await Field.Last.FillAsync(Path);
        await Dialog.GetByRole(AriaRole.Spinbutton).FillAsync("3600");
        await Button("Review").ClickAsync();
        await CheckAsync("new key");
        await ConfirmAsync("Save");
        await CloseAsync();
        await Expect(Page.Locator("td[data-name=Value]")).ToHaveTextAsync(Path);
        await Link(Key).ClickAsync();
        await Expect(Group("The value")).ToHaveTextAsync(Path);

        await Button("Edit").ClickAsync();
        await Field.FillAsync("late");
        await CloseAsync();
        await CloseAsync();
        await Expect(Dialog).ToContainTextAsync("Your text is not saved.");
        await Store.DeleteAsync(Key);
        await SaveAsync("late", Changed);
        await Button("Review").ClickAsync();
        await Expect(Dialog).ToContainTextAsync("Give it a new time to live");
        await Dialog.GetByRole(AriaRole.Spinbutton).FillAsync("7200");

        await Page.RouteAsync("**/v1/kv?*ttl=*", async route =>
        {
            await Field.FillAsync("later");
            await route.ContinueAsync();
        });
        await SaveAsync("late", "but not what you have typed since");
        VersionedValue stored = (await Store.ReadAsync(Key))!;
        Assert.Equal(("late", true), (stored.Text, stored.TimeLeft > TimeSpan.FromHours(1)));
    }

    [ProgramFact("chromium")]
    public async Task A_value_that_is_saved_unchanged_keeps_every_byte()
    {
        string[] texts =
            ["", "\nlead\r\nand\rreturns\0", @"C:\x41\X41", "\ufeff{ \"a\" : 1 }\n", "\e\\X41\\x41", "[1,\"\\\\x\"]"];
        byte[][] values =
            [[.. Enumerable.Range(0, 256).Select(one => (byte)one)], .. texts.Select(Encoding.UTF8.GetBytes)];
        for (int number = 0; number < values.Length; number++)
        {
            byte[] key = [.. "bytes/"u8, 0xff, (byte)('0' + number)];
            await Store.PutAsync(key, values[number]);
            await OpenAsync($"data?show=keys&key=bytes/%5Cxff{number}");
            await Expect(Page.GetByRole(AriaRole.Heading, new() { Name = $@"bytes/\xff{number}" })).ToBeVisibleAsync();
            await Button("Edit").ClickAsync();
            await Button("Review").ClickAsync();
            await ConfirmAsync("Save");
            await CloseAsync();
            Assert.Equal(values[number], (await Store.ReadAsync(key))!.Value.ToArray());
        }
    }
}
