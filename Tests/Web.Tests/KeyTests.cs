using System.IO.Compression;
using System.Text.Json.Nodes;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

public sealed class KeyTests(EmbeddedSite site) : IClassFixture<EmbeddedSite>
{
    private const string Mismatch = "412 Mismatch not-written";
    private const string Bad = "400 BadArgument not-written";

    private readonly string _key = $"{Guid.NewGuid():N}";

    private Api Api => site.Api;

    [Fact]
    public async Task An_increment_gives_its_initial_time_to_live_only_to_a_new_key()
    {
        string path = $"/v1/kv/{_key}";
        foreach (string query in new[] { "?initialTtl=60", "?increment=1&initialTtl=0",
            "?increment=1&initialTtl=60&ttl=60" })
            Assert.Equal(Bad, await ResultAsync($"PATCH {path}{query}"));
        Assert.Equal(Bad, await ResultAsync("POST /v1/txn",
            $$"""{"writes":[{"key":"{{_key}}","value":"1","initialTtl":60}]}"""));
        Assert.Equal("200", await ResultAsync($"PATCH {path}?increment=1&initialTtl=6000"));
        Assert.Equal("200", await ResultAsync("POST /v1/txn", $$"""
            {"writes":[{"key":"{{_key}}","increment":1,"initialTtl":1},
                {"key":"{{_key}}/new","increment":2,"initialTtl":6000}]}
            """));
        foreach (string key in new[] { _key, $"{_key}/new" })
            Assert.True(await site.Cluster.Client.ReadAsync(key) is { Text: "2",
                TimeLeft.TotalSeconds: > 1 and <= 6000 });
    }

    [Fact]
    public async Task An_increment_that_would_pass_its_bounds_answers_with_the_counter_and_its_time_to_live()
    {
        string hit = $"PATCH /v1/kv/{_key}?increment=1&max=1&initialTtl=6000";
        var first = (await Api.SendAsync(hit)).Json;
        Assert.Equal((1, 6000), ((long)first["counter"]!, (double)first["ttl"]!));
        Assert.Equal(Mismatch, await ResultAsync(hit));
        var refusal = (await Api.SendAsync(hit)).Json;
        Assert.True((long)refusal["counter"]! == 1 && (double)refusal["ttl"]! is > 0 and <= 6000);
        string sale = $$"""{"writes":[{"key":"{{_key}}/a","value":""},{"key":"{{_key}}","increment":-1,"min":0}]}""";
        Assert.Equal("200", await ResultAsync("POST /v1/txn", sale));
        refusal = (await Api.SendAsync("POST /v1/txn", sale)).Json;
        Assert.Equal((1, 0), ((int)refusal["condition"]!, (long)refusal["counter"]!));
        foreach (string query in new[] { "?min=0&ttl=5", "?increment=1&min=2&max=1", "?increment=1&max=x" })
            Assert.Equal(Bad, await ResultAsync($"PATCH /v1/kv/{_key}{query}"));
        Assert.Equal(Bad,
            await ResultAsync("POST /v1/txn", $$"""{"writes":[{"key":"{{_key}}","value":"1","min":0}]}"""));
    }

    [Fact]
    public async Task A_patch_increments_and_renews_and_a_put_can_keep_the_time_to_live()
    {
        string path = $"/v1/kv/{_key}";
        Assert.Equal("404 NotFound not-written", await ResultAsync($"PATCH {path}?ttl=600"));
        Assert.Equal(-5, (long)(await Api.SendAsync($"PATCH {path}?increment=-5&ttl=600")).Json["counter"]!);
        Assert.Equal(Mismatch, await ResultAsync($"PATCH {path}?increment=1", null, "If-None-Match: *"));
        foreach (string query in new[] { "", "?increment=1.5", "?ttl=1&forever" }) Assert.Equal(Bad, await ResultAsync($"PATCH {path}{query}"));
        Assert.Equal("204", await ResultAsync($"PUT {path}?keepTtl", "text"));
        Assert.Contains("Time-To-Live", (await Api.SendAsync($"GET {path}")).Headers);
        Assert.Equal("409 NotANumber not-written", await ResultAsync($"PATCH {path}?increment=1"));
        Assert.Equal("200", await ResultAsync($"PATCH {path}?forever"));
        Assert.True(await site.Cluster.Client.ReadAsync(_key) is { Text: "text", TimeLeft: null });
    }

    [Fact]
    public async Task A_transaction_commits_only_while_a_range_has_its_stamp()
    {
        string stamp = (string)(await Api.GetAsync($"/v1/range?prefix={_key}"))["stamp"]!;
        string body = $$"""
            {"conditions": [{"stamp": "{{stamp}}"}], "writes": [{"key": "{{_key}}", "value": "4", "keepTtl": true},
                {"key": "{{_key}}", "increment": 3}, {"key": "{{_key}}", "renew": true, "ttl": 600}]}
            """;
        Assert.Equal("[7]", (await Api.SendAsync("POST /v1/txn", body)).Json["counters"]!.ToJsonString());
        Assert.Equal(Mismatch, await ResultAsync("POST /v1/txn", body));
        Assert.True(await site.Cluster.Client.ReadAsync(_key) is { Text: "7", TimeLeft: not null });
    }

    [Fact]
    public async Task Entity_tags_are_versions()
    {
        string path = $"/v1/kv/{_key}";
        Assert.Equal("404 NotFound not-written", await ResultAsync($"GET {path}"));
        Assert.Equal(Mismatch, await ResultAsync($"PUT {path}", "a", "If-Match: *"));
        string first = (await Api.SendAsync($"PUT {path}?ttl=600", "a", "If-None-Match: *")).ETag;
        Assert.Equal($"\"{(await site.Cluster.Client.ReadAsync(_key))!.Version}\"", first);
        Assert.Contains("Time-To-Live", (await Api.SendAsync($"GET {path}")).Headers);
        Assert.Equal("304", await ResultAsync($"GET {path}", null, $"If-None-Match: {first}"));
        foreach (string condition in new[] { "If-None-Match: *", $"If-None-Match: {first}", $"If-Match: W/{first}",
            "If-Match: \"0\"" })
            Assert.Equal(Mismatch, await ResultAsync($"PUT {path}", "b", condition));
        Assert.Equal(Bad, await ResultAsync($"PUT {path}", "b", $"If-Match: {first.Trim('"')}"));

        Answer[] rivals = await Task.WhenAll(Enumerable.Range(0, 8).Select(
            n => Api.SendAsync($"PUT {path}", $"{n}", $"If-Match: \"x\", {first}")));
        Answer winner = Assert.Single(rivals, answer => answer.Status == 204);
        Assert.Equal($"{Array.IndexOf(rivals, winner)}", (await Api.SendAsync($"GET {path}")).Text);
        Assert.Equal(Mismatch, await ResultAsync($"DELETE {path}", null, $"If-Match: {first}"));
        Assert.Equal("204", await ResultAsync($"DELETE {path}", null, $"If-Match: {winner.ETag}"));
        Assert.Null(await site.Cluster.Client.ReadAsync(_key));
    }

    [Theory]
    [InlineData("/v1/kv/a%2Fb/c+d%20%25", "612f622f632b642025")]
    [InlineData("/v1/kv/%ff%FE//x/", "fffe2f2f782f")]
    [InlineData("/v1/kv/p/../q", "702f2e2e2f71")]
    [InlineData("/v1/kv?key=%00+..%2b", "00202e2e2b")]
    [InlineData("/v1/kv?keyBase64=+/8=", "fbff")]
    [InlineData("/v1/kv?keyBase64=-_4", "fbfe")]
    public async Task A_key_of_any_bytes_has_a_way_in(string path, string hex)
    {
        Assert.Equal("204", await ResultAsync($"PUT {path}", _key));
        Assert.Equal(_key, (await site.Cluster.Client.ReadAsync(Convert.FromHexString(hex)))!.Text);
    }

    [Fact]
    public async Task A_scan_has_each_key_once_in_both_directions_and_no_page_is_too_large()
    {
        string[] keys = [.. Enumerable.Range(0, 7).Select(n => $"{_key}{n}".PadRight(4096, 'k'))];
        foreach (string key in keys) await site.Cluster.Client.PutAsync(key, new string('v', 1 << 20));
        Assert.Equal(4, (await Api.GetAsync($"/v1/scan?prefix={_key}"))["rows"]!.AsArray().Count);
        foreach (bool reverse in new[] { false, true })
        {
            List<string> found = [];
            for (string? after = ""; after is not null;)
            {
                JsonNode page = await Api.GetAsync(
                    $"/v1/scan?prefix={_key}&limit=2&keysOnly{(reverse ? "&reverse" : "")}{after}");
                found.AddRange(page["rows"]!.AsArray().Select(row => $"{row!["key"]}"));
                after = page["next"] is { } next ? $"&after={next}" : null;
            }
            Assert.Equal(reverse ? keys.Reverse() : keys, found);
        }
    }

    [Fact]
    public async Task A_transaction_writes_all_or_names_its_failed_condition()
    {
        string body = $$"""
            {"conditions": [{"key": "!{{_key}}", "version": 0}, {"key": "z{{_key}}", "version": 0}],
             "writes": [{"key": "z{{_key}}", "valueBase64": "/w=="}, {"key": "{{_key}}", "value": "", "ttl": 60}]}
            """;
        Assert.Equal(2, (await Api.SendAsync("POST /v1/txn", "\ufeff" + body)).Json["versions"]!.AsArray().Count);
        Answer again = await Api.SendAsync("POST /v1/txn", body);
        Assert.Equal((Mismatch, 1), (again.Result, (int)again.Json["condition"]!));
        Assert.Equal("/w==", $"{(await Api.GetAsync($"/v1/scan?prefix=z{_key}"))["rows"]![0]!["valueBase64"]}");
    }

    [Theory]
    [InlineData("PUT /v1/kv/k?tll=5", "v", Bad)]
    [InlineData("PUT /v1/kv/k?ttl=0", "v", Bad)]
    [InlineData("PUT /v1/kv/k?ttl=NaN", "v", Bad)]
    [InlineData("PUT /v1/kv/k%2", "v", Bad)]
    [InlineData("PUT /v1/kv?key=k&key=k", "v", Bad)]
    [InlineData("PUT /v1/kv", "v", "400 EmptyKey not-written")]
    [InlineData("PUT /v1/kv/%7Eorleans/k", "v", "403 Reserved not-written")]
    [InlineData("DELETE /v1/kv?key=~orleans/k", null, "403 Reserved not-written")]
    [InlineData("POST /v1/txn", """{"writes":[{"key":"k","value":""},{"key":"~orleans/k","delete":true}]}""", "403 Reserved not-written")]
    [InlineData("POST /v1/txn", """{"condition":[],"writes":[{"key":"k","value":""}]}""", Bad)]
    [InlineData("POST /v1/txn", """{"writes":[{"key":"k","value":"","value":"b"}]}""", Bad)]
    [InlineData("POST /v1/txn", """{"writes":[{"key":"k"}]}""", Bad)]
    [InlineData("POST /v1/txn", """{"writes":[null]}""", Bad)]
    [InlineData("POST /v1/txn", """{"writes":[{"key":"\ud800","value":""}]}""", Bad)]
    [InlineData("GET /v1/scan?limit=1001", null, Bad)]
    [InlineData("GET /v1/scan?prefix=a&after=Yg", null, Bad)]
    [InlineData("POST /v1/actions/kill", """{"node":"nobody"}""", "404 NotFound not-written")]
    public async Task Bad_input_is_refused_and_changes_nothing(string request, string? body, string result)
    {
        Assert.Equal(result, await ResultAsync(request, body));
        Assert.Null(await site.Cluster.Client.ReadAsync("k"));
    }

    [Fact]
    public async Task A_body_above_its_limit_is_refused_with_or_without_its_length()
    {
        const string TooLarge = "413 BodyTooLarge not-written";
        byte[] large = new byte[(1 << 20) + 1];
        Assert.Equal(TooLarge, await ResultAsync("PUT /v1/kv/k", large, "Expect: 100-continue"));
        var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true)) packer.Write(large);
        packed.Position = 0;
        // Such a stream cannot tell its length.
        Assert.Equal(TooLarge, await ResultAsync("PUT /v1/kv/k", new GZipStream(packed, CompressionMode.Decompress)));
        Assert.Equal("204", await ResultAsync($"PUT /v1/kv/{_key}", large[1..]));
    }

    [Theory]
    [InlineData("GET /v1/scan", "Sec-Fetch-Site: cross-site")]
    [InlineData("PUT /v1/kv/k", "Sec-Fetch-Site: same-site")]
    [InlineData("PUT /v1/kv/k", "Origin: http://other.example")]
    [InlineData("POST /v1/backup", "Origin: null")]
    [InlineData("GET /v1/scan", "Host: rebound.example")]
    [InlineData("GET /metrics", "Host: localhost.rebound.example")]
    public async Task Another_site_is_refused(string request, string header) =>
        Assert.Equal("403 AccessDenied not-written", await ResultAsync(request, null, header));

    [Fact]
    public async Task A_form_cannot_post_and_a_value_is_no_page()
    {
        Assert.Equal(415, (await Api.SendAsync("POST /v1/actions/heal", new StringContent("{}"))).Status);
        await Api.SendAsync($"PUT /v1/kv/{_key}.html", "<script>alert(1)</script>");
        Dictionary<string, string> headers = (await Api.SendAsync($"GET /v1/kv/{_key}.html")).Headers;
        Assert.Equal(("application/octet-stream", "attachment", "nosniff"),
            (headers["Content-Type"], headers["Content-Disposition"], headers["X-Content-Type-Options"]));
    }

    [Fact]
    public async Task A_scan_escapes_markup_but_no_letters()
    {
        await Api.SendAsync($"PUT /v1/kv/{_key}", "Österreich 日本 <");
        Assert.Contains(@"Österreich 日本 \u003C", (await Api.SendAsync($"GET /v1/scan?prefix={_key}")).Text);
    }

    [Fact]
    public async Task A_watch_goes_on_after_its_last_event()
    {
        string id;
        using (StreamReader first = await WatchAsync())
        {
            Assert.Equal("event: start", (await NextAsync(first))[1]);
            await Api.SendAsync($"PUT /v1/kv/{_key}%0A", "a\n\nb");
            string[] put = await NextAsync(first);
            Assert.Equal("a\n\nb", $"{JsonNode.Parse(put[2]["data: ".Length..])!["value"]}");
            id = put[0]["id: ".Length..];
        }
        await Api.SendAsync($"DELETE /v1/kv/{_key}%0A");
        using StreamReader second = await WatchAsync($"Last-Event-ID: {id}");
        Assert.Equal("event: delete", (await NextAsync(second))[1]);
        Assert.Equal(Bad, await ResultAsync("GET /v1/watch", null, "Last-Event-ID: ?"));

        async Task<StreamReader> WatchAsync(params string[] headers) => new(
            await (await Api.OpenAsync($"GET /v1/watch?prefix={_key}", null, headers)).Content.ReadAsStreamAsync());

        static async Task<string[]> NextAsync(StreamReader events)
        {
            List<string> lines = [];
            while (lines.Count < 3)
                if ((await events.ReadLineAsync().WaitAsync(Wait.Deadline))! is not ("" or ":") and var line)
                    lines.Add(line);
            return [.. lines];
        }
    }

    [Fact]
    public async Task Open_watches_are_limited_and_a_closed_one_makes_room()
    {
        await using WebServer server = await site.ServeAsync(site.Cluster.Client);
        using var api = new Api(server.Address);
        string request = $"GET /v1/watch?prefix={_key}";
        HttpResponseMessage[] open = await Task.WhenAll(
            Enumerable.Range(0, Limits.Watches).Select(_ => api.OpenAsync(request)));
        Answer refused = await api.SendAsync(request);
        Assert.Equal(("429 TooManyWatches not-written", "1"), (refused.Result, refused.Headers["Retry-After"]));
        foreach (HttpResponseMessage watch in open) watch.Dispose();
        await Wait.UntilAsync(async () =>
        {
            using HttpResponseMessage watch = await api.OpenAsync(request);
            return watch.IsSuccessStatusCode;
        });
    }

    [Fact]
    public void A_problem_keeps_nothing_written_apart_from_unknown()
    {
        Assert.Equal(new Problem(504, "OutcomeUnknown", "x", "unknown"), Problem.Of(new OutcomeUnknownException("x")));
        Assert.Equal(new Problem(503, "Unavailable", "x", "not-written"), Problem.Of(new UnavailableException("x")));
        Assert.Equal(new Problem(507, "DiskFull", "x", "not-written"), Problem.Of(new DiskFullException("x")));
    }

    [Fact]
    public async Task The_OpenAPI_document_is_valid()
    {
        var read = Microsoft.OpenApi.OpenApiDocument.Parse((await Api.SendAsync("GET /v1/openapi.json")).Text, "json");
        Assert.Empty(read.Diagnostic!.Errors);
        Assert.Equal(5, read.Document!.Paths["/v1/kv/{key}"].Operations!.Count);
    }

    private async Task<string> ResultAsync(string request, object? body = null, params string[] headers) =>
        (await Api.SendAsync(request, body, headers)).Result;
}
