using System.Text.Json.Nodes;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests what all routes have in common.</summary>
public sealed class RouteTests(EmbeddedSite site) : IClassFixture<EmbeddedSite>
{
    private Api Api => site.Api;

    [Theory]
    [InlineData("/v1/kv/head")]
    [InlineData("/v1/kv?key=head")]
    [InlineData("/v1/kv/missing")]
    [InlineData("/v1/scan?reverse=True&keysOnly=FALSE")]
    [InlineData("/v1/cluster")]
    [InlineData("/metrics")]
    [InlineData("/")]
    public async Task HEAD_gives_the_status_and_headers_of_GET(string path)
    {
        await Api.SendAsync("PUT /v1/kv/head", "value");
        Answer get = await Api.SendAsync($"GET {path}"), head = await Api.SendAsync($"HEAD {path}");
        Assert.Equal(path.EndsWith("missing", StringComparison.Ordinal) ? 404 : 200, get.Status);
        Assert.Equal((get.Status, ""), (head.Status, head.Text));
        Assert.All(["Content-Type", "ETag", "Cache-Control"],
            name => Assert.Equal(get.Headers.GetValueOrDefault(name), head.Headers.GetValueOrDefault(name)));
        if (get.Headers.ContainsKey("ETag")) Assert.Equal("5", head.Headers["Content-Length"]);
    }

    [Fact]
    public async Task HEAD_of_a_watch_frees_its_connection()
    {
        using var api = new Api(
            Api.Address, new SocketsHttpHandler { UseProxy = false, MaxConnectionsPerServer = 1 });
        Assert.Equal("text/event-stream", (await api.SendAsync("HEAD /v1/watch")).Headers["Content-Type"]);
        Assert.Equal(200, (await api.SendAsync("GET /v1/cluster")).Status);
    }

    [Theory]
    [InlineData("GET /v1/count?prefix=a", "404 NotFound not-written", null)]
    [InlineData("POST /v1/actions/explode", "404 NotFound not-written", null)]
    [InlineData("PUT /kv/a", "404 NotFound not-written", null)]
    [InlineData("GET /page/missing.js", "404 NotFound not-written", null)]
    [InlineData("GET /v1/txn", "405 BadArgument not-written", "POST")]
    [InlineData("POST /v1/kv/a/b", "405 BadArgument not-written", "GET,HEAD,PUT,PATCH,DELETE")]
    [InlineData("POST /v1/kv", "405 BadArgument not-written", "GET,HEAD,PUT,PATCH,DELETE")]
    [InlineData("POST /", "405 BadArgument not-written", "GET,HEAD")]
    public async Task An_unknown_route_or_method_has_a_problem(string request, string result, string? allowed)
    {
        Answer answer = await Api.SendAsync(request);
        Assert.Equal((result, allowed), (answer.Result, answer.Headers.GetValueOrDefault("Allow")));
    }

    [Theory]
    [InlineData("raft.localhost:8080", 200)]
    [InlineData("a.b.LOCALHOST", 200)]
    [InlineData("notlocalhost", 403)]
    [InlineData("a.localhost.example", 403)]
    public async Task Names_under_localhost_are_local(string host, int status) =>
        Assert.Equal(status, (await Api.SendAsync("GET /v1/cluster", null, $"Host: {host}")).Status);

    /// <summary><see cref="GeneratedClientTests"/> runs the generators themselves.</summary>
    [Fact]
    public async Task The_OpenAPI_document_has_nothing_that_generators_misread()
    {
        JsonNode document = await Api.GetAsync("/v1/openapi.json");
        JsonObject[] all = [.. Below(document)];
        Assert.DoesNotContain(all, node => node.ContainsKey("2XX"));
        Assert.DoesNotContain(Below(document["components"]), node => node.ContainsKey("default"));
        Assert.All(all.Where(node => node["type"] is not JsonObject && $"{node["type"]}".Contains("integer")),
            number => Assert.True(number.ContainsKey("format"), number.GetPath()));
        Assert.Equal("int64", $"{document["components"]!["schemas"]!["KeyRow"]!["properties"]!["version"]!["format"]}");
        Assert.All(["/v1/kv", "/v1/kv/{key}", "/v1/state"], path =>
            Assert.NotNull(document["paths"]![path]!["get"]!["responses"]!["200"]!["headers"]!["ETag"]));

        static IEnumerable<JsonObject> Below(JsonNode? node) => node switch
        {
            JsonObject members => members.SelectMany(member => Below(member.Value)).Prepend(members),
            JsonArray items => items.SelectMany(Below),
            _ => [],
        };
    }
}
