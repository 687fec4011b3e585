using System.Text.Json.Nodes;
using Microsoft.AspNetCore.DataProtection;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests that the HTTP API, and with it the dashboard, hides the keys of Data Protection.</summary>
public sealed class KeyRingRouteTests(EmbeddedSite site) : KeyRingFixture(site)
{
    [Fact]
    public async Task No_route_shows_the_value_of_a_key_or_compares_it()
    {
        using HttpResponseMessage watch = await Site.Api.OpenAsync($"GET /v1/watch?prefix={Prefix}elements/");
        using var events = new StreamReader(await watch.Content.ReadAsStreamAsync());
        await ReadEventAsync(events, "start");
        Protector(Host()).Protect("ada");
        KeyValueEntry row = Assert.Single(await RowsAsync());

        JsonNode[] listed =
        [
            await ReadEventAsync(events, "put"),
            (await Site.Api.GetAsync($"/v1/scan?prefix={Prefix}"))["rows"]!.AsArray().Single()!,
            (await Site.Api.GetAsync($"/v1/range?prefix={Prefix}"))["rows"]!.AsArray().Single()!,
        ];
        Assert.All(listed, shown => Assert.Equal(["key", "version"], shown.AsObject().Select(member => member.Key)));
        Assert.All(listed, shown => Assert.Equal(row.KeyText, $"{shown["key"]}"));
        string comparison = $$"""
            {"conditions":[{"key":"{{row.KeyText}}","valueBase64":"{{Convert.ToBase64String(row.Value.Span)}}"}]}
            """;
        string base64 = Uri.EscapeDataString(Convert.ToBase64String(row.Key.Span));
        Answer[] refused =
        [
            await Site.Api.SendAsync($"GET /v1/kv/{row.KeyText}"),
            await Site.Api.SendAsync($"GET /v1/kv?keyBase64={base64}"),
            await Site.Api.SendAsync("POST /v1/txn", comparison),
        ];
        Assert.All(refused, answer => Assert.StartsWith("403 Reserved", answer.Result));

        static async Task<JsonNode> ReadEventAsync(StreamReader events, string name)
        {
            string? line;
            do line = await events.ReadLineAsync().WaitAsync(Wait.Deadline);
            while (line is not null && line != $"event: {name}");
            return JsonNode.Parse((await events.ReadLineAsync())!["data: ".Length..])!;
        }
    }
}
