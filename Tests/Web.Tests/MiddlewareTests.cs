using System.IO.Compression;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Maps the API in applications that have middleware and routes of their own.</summary>
public sealed class MiddlewareTests(EmbeddedSite site) : IClassFixture<EmbeddedSite>
{
    [Theory]
    [InlineData("base policy")]
    [InlineData("before routing")]
    [InlineData("group's policy")]
    [InlineData("group's attribute")]
    public async Task An_output_cache_serves_no_stale_value_and_no_refused_caller(string way)
    {
        await using WebApplication web = Build(services => services.AddOutputCache(cache =>
        {
            cache.DefaultExpirationTimeSpan = TimeSpan.FromHours(1);
            if (!way.StartsWith("group", StringComparison.Ordinal)) cache.AddBasePolicy(policy => policy.Cache());
        }));
        if (way == "before routing") web.UseOutputCache().UseRouting();
        else web.UseRouting().UseOutputCache();
        foreach (IEndpointConventionBuilder routes in new[]
            { web.MapOrleansRaft(), web.MapGet("/own", () => Guid.NewGuid()) })
        {
            if (way == "group's policy") routes.CacheOutput();
            if (way == "group's attribute") routes.WithMetadata(new OutputCacheAttribute());
        }
        await web.StartAsync();
        using var api = new Api(web.Urls.First());

        Assert.Equal((await api.SendAsync("GET /own")).Text, (await api.SendAsync("GET /own")).Text);
        foreach (string value in new[] { "old", "new" })
        {
            string version = (await api.SendAsync("PUT /raft/v1/kv/cached", value)).ETag;
            Assert.Equal(value, (await api.SendAsync("GET /raft/v1/kv/cached")).Text);
            Assert.Equal(version, (await api.SendAsync("HEAD /raft/v1/kv/cached")).ETag);
            Assert.Contains(value, (await api.SendAsync("GET /raft/v1/scan?prefix=cached")).Text);
        }
        Assert.Equal(403, (await api.SendAsync("GET /raft/v1/kv/cached", null, "X-Forwarded-For: 192.0.2.1")).Status);
    }

    [Fact]
    public async Task Problems_for_unknown_routes_leave_the_routes_of_the_application_alone()
    {
        await using WebApplication web = Build(_ => { });
        web.MapOrleansRaft("/");
        web.MapGet("/v1/{name}", (string name) => name);
        web.MapFallback(() => "fallback");
        await web.StartAsync();
        using var api = new Api(web.Urls.First());

        Assert.Equal("own", (await api.SendAsync("GET /v1/own")).Text);
        Assert.Equal("txn", (await api.SendAsync("GET /v1/txn")).Text);
        Assert.Equal("fallback", (await api.SendAsync("GET /elsewhere")).Text);
        Assert.Equal("404 NotFound not-written", (await api.SendAsync("GET /v1/no/route")).Result);
    }

    [Fact]
    public async Task A_body_that_the_application_decompresses_is_limited_by_its_real_size()
    {
        await using WebApplication web = Build(services => services.AddRequestDecompression());
        web.UseRequestDecompression();
        web.MapOrleansRaft();
        await web.StartAsync();
        using var api = new Api(web.Urls.First());

        Assert.Equal(204, (await api.SendAsync("PUT /raft/v1/kv/packed", Pack(1 << 20))).Status);
        Assert.Equal(1 << 20, (await api.SendAsync("GET /raft/v1/kv/packed")).Bytes.Length);
        Assert.Equal(413, (await api.SendAsync("PUT /raft/v1/kv/packed", Pack(2 << 20))).Status);

        static ByteArrayContent Pack(int bytes)
        {
            var packed = new MemoryStream();
            using (var packer = new GZipStream(packed, CompressionLevel.Optimal)) packer.Write(new byte[bytes]);
            return new ByteArrayContent(packed.ToArray()) { Headers = { ContentEncoding = { "gzip" } } };
        }
    }

    private WebApplication Build(Action<IServiceCollection> add)
    {
        WebApplicationBuilder builder = Application.CreateBuilder(Environments.Development);
        add(builder.Services.AddSingleton<IKeyValueStore>(site.Cluster.Client)
            .AddSingleton<IClusterAdministration>(site.Cluster));
        return builder.Build();
    }
}
