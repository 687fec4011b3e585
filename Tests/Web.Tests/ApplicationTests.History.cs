using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Web.Tests;

/// <summary>The routes for histories, counts and reverse ranges.</summary>
public sealed partial class ApplicationTests
{
    [Fact]
    public async Task Versions_are_listed_in_pages_and_read_by_number_or_moment()
    {
        const string List = "/raft/v1/state-history?type=draft&appKey=read", One = "GET /raft/v1/state-version?type=draft&key=read";
        long[] versions = await Draft("read").Write(new() { Title = "one" }, new() { Title = "two" }, null);
        JsonNode first = await Api.GetAsync($"{List}&limit=2"), last = await Api.GetAsync($"{List}&limit=1&after={first["next"]}");
        Assert.Equal([$"{versions[2]} true", $"{versions[1]} false", $"{versions[0]} false"],
            first["rows"]!.AsArray().Concat(last["rows"]!.AsArray()).Select(row => $"{row!["version"]} {row["cleared"]}"));
        Assert.Null(last["next"]);

        Assert.Equal("one", $"{(await Api.SendAsync($"{One}&version={versions[0]}")).Json["Title"]}");
        Answer then = await Api.SendAsync($"{One}&at={Uri.EscapeDataString($"{first["rows"]![1]!["time"]}")}");
        Assert.Equal(($"\"{versions[1]}\"", "two", (int)first["rows"]![1]!["bytes"]!),
            (then.ETag, $"{then.Json["Title"]}", then.Bytes.Length));
        Assert.Contains($"cleared in version {versions[2]}", (await Api.SendAsync($"{One}&version={versions[2]}")).Text);
    }

    [Theory]
    [InlineData("GET /raft/v1/state-history?type=ledger&key=B", null, "409 Refused")]
    [InlineData("GET /raft/v1/state-history?type=drafts&key=wrong", null, "404 NotFound")]
    [InlineData("GET /raft/v1/state-history?type=draft", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/state-history?type=draft&key=wrong&after=x", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/state-version?type=draft&key=wrong", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/state-version?type=draft&key=wrong&version=1&at=2030-01-01T00:00Z", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/state-version?type=draft&key=wrong&at=noon", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/state-version?type=draft&key=wrong&at=2020-01-01T00:00Z", null, "409 Refused")]
    [InlineData("GET /raft/v1/state-version?type=draft&key=wrong&version=999999", null, "404 NotFound")]
    [InlineData("POST /raft/v1/state-restore?type=draft&key=wrong", """{"version":999999}""", "404 NotFound")]
    [InlineData("POST /raft/v1/state-restore?type=draft&key=wrong", "{}", "400 BadArgument")]
    [InlineData("POST /raft/v1/state-restore?type=ledger&key=B", """{"version":1}""", "409 Refused")]
    [InlineData("DELETE /raft/v1/state-history?type=drafts&key=wrong", null, "404 NotFound")]
    [InlineData("DELETE /raft/v1/state-history?type=draft&key=wrong&name=state", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/query-count?index=ranks", null, "404 NotFound")]
    [InlineData("GET /raft/v1/query-count?index=rank&equals=1&from=1", null, "400 BadArgument")]
    [InlineData("GET /raft/v1/query?index=rank&reverse=yes", null, "400 BadArgument")]
    public async Task A_mistake_about_a_history_or_a_count_is_refused(string request, string? body, string result)
    {
        await Ledger(11).Write(new Ledger());
        await Draft("wrong").Write(new Draft());
        Assert.Equal($"{result} not-written", (await Api.SendAsync(request, body)).Result);
    }

    [Fact]
    public async Task A_restore_needs_the_write_right_and_obeys_its_condition()
    {
        const string State = "?type=draft&key=undo";
        string large = new('a', 3_000_000);
        long[] versions = await Draft("undo").Write(new() { Title = large, Rank = -7 }, null, new Draft());
        Assert.Equal(403, (await RestoreAsync(versions[0], "*", role: "read")).Status);
        Assert.Equal(412, (await RestoreAsync(versions[0], $"\"{versions[1]}\"")).Status);
        Assert.Equal(204, (await RestoreAsync(versions[1], $"\"{versions[2]}\"")).Status);
        Assert.Equal(404, (await Api.SendAsync($"GET /raft/v1/state{State}")).Status);
        Assert.Equal(412, (await RestoreAsync(versions[0], "*")).Status);
        JsonNode clear = (await Api.GetAsync($"/raft/v1/state-history{State}"))["rows"]![0]!;
        Answer restore = await RestoreAsync(versions[0], $"\"{clear["version"]}\""), read = await Api.SendAsync($"GET /raft/v1/state{State}");
        Assert.Equal((restore.ETag, large), (read.ETag, $"{read.Json["Title"]}"));
        Assert.Equal("undo", await KeysAsync("/raft/v1/query?index=rank&equals=-7"));

        Task<Answer> RestoreAsync(long version, string present, string role = "write") => Api.SendAsync(
            $"POST /guarded/v1/state-restore{State}", $$"""{"version":{{version}}}""", $"Role: {role}", $"If-Match: {present}");
    }

    [Fact]
    public async Task An_erasure_needs_the_write_right_and_keeps_the_present_version()
    {
        const string History = "/guarded/v1/state-history?type=draft&key=erase";
        long[] versions = await Draft("erase").Write(new Draft(), new Draft(), new Draft());
        Assert.Equal(403, (await Api.SendAsync($"DELETE {History}", null, "Role: read")).Status);
        Assert.Equal("""{"erased":2}""", (await Api.SendAsync($"DELETE {History}", null, "Role: write")).Text);
        Assert.Equal(versions[2],
            (long)Assert.Single((await Api.SendAsync($"GET {History}", null, "Role: read")).Json["rows"]!.AsArray())!["version"]!);
    }

    [Fact]
    public async Task A_reverse_query_continues_downwards_and_matches_are_counted()
    {
        const string Range = "?index=rank&from=100&before=104";
        foreach (int rank in Enumerable.Range(100, 5)) await Draft($"{rank}").Write(new Draft { Rank = rank });
        JsonNode first = await Api.GetAsync($"/raft/v1/query{Range}&reverse&limit=3");
        Assert.Equal(["103", "102", "101"], first["rows"]!.AsArray().Select(row => $"{row!["key"]}"));
        Assert.Equal("100", await KeysAsync($"/raft/v1/query{Range}&reverse&after={first["next"]}"));
        Assert.Equal("""{"count":4}""", (await Api.SendAsync($"GET /raft/v1/query-count{Range}")).Text);
    }

    [Fact]
    public async Task A_history_is_listed_with_its_class_and_time()
    {
        await Draft("listed").Write(new Draft());
        JsonNode row = Assert.Single((await Api.GetAsync("/raft/v1/recorders"))["rows"]!.AsArray())!;
        Assert.Equal($"history {typeof(Draft)} 86400 draft", $"{row["kind"]} {row["class"]} {row["keepSeconds"]} {row["kinds"]![0]!["type"]}");
    }

    private IDraftGrain Draft(string key) => application.Web.Services.GetRequiredService<IGrainFactory>().GetGrain<IDraftGrain>(key);
}
