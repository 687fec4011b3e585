using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Bench;

[GenerateSerializer]
internal sealed class JsonOrder
{
    [Id(0)] public Guid Id { get; set; }

    [Id(1)] public DateTime Placed { get; set; }

    [Id(2)] public List<JsonOrderLine> Lines { get; set; } = [];
}

[GenerateSerializer]
internal sealed class JsonOrderLine
{
    [Id(0)] public string Sku { get; set; } = "";

    [Id(1)] public int Count { get; set; }

    [Id(2)] public decimal Price { get; set; }

    [Id(3)] public bool IsGift { get; set; }
}

/// <summary>Compares the default format with Json.NET as version 0.3.0 uses it. The control measures Json.NET
/// twice.</summary>
internal static class JsonBenchmark
{
    private const int WarmingRuns = 3;

    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(200);

    public static MarkdownTable Run(int items, int runs)
    {
        // The silo is never started: it only supplies the serializers.
        using IHost host = new HostBuilder().UseOrleans(silo => silo.UseOrleansRaft()).Build();
        var ours =
            host.Services.GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey);
        (IGrainStorageSerializer writer, IGrainStorageSerializer reader) =
            (Plain(host, reads: false), Plain(host, reads: true));
        JsonOrder order = OrderOf(items);
        BinaryData json = writer.Serialize(order);
        if (ours.Serialize(ours.Deserialize<JsonOrder>(json)).ToString() != json.ToString())
            throw new BenchException("The two serializers write different bytes.");
        var table = new MarkdownTable($"{items} items, {json.Length} bytes", "Json.NET, µs", "default format, µs",
            "times as fast", "control");
        Compare(table, "write", runs, () => writer.Serialize(order), () => ours.Serialize(order));
        Compare(table, "read", runs,
            () => reader.Deserialize<JsonOrder>(json), () => ours.Deserialize<JsonOrder>(json));
        return table;
    }

    /// <summary>Compares the store's JSON calls with and without options. With options they check nothing.</summary>
    public static MarkdownTable RunStoreCalls(int items, int runs)
    {
        var plain = System.Text.Json.JsonSerializerOptions.Default;
        JsonOrder order = OrderOf(items);
        ReadOnlyMemory<byte>? json = System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(order);
        var table = new MarkdownTable($"{items} items, {json.Value.Length} bytes", "System.Text.Json, µs",
            "the store's calls, µs", "times as fast", "control");
        Compare(table, "PutJson", runs, () => new KvTransaction().PutJson("order", order, json: plain),
            () => new KvTransaction().PutJson("order", order));
        Compare(table, "AsJson", runs, () => json.AsJson<JsonOrder>(plain), () => json.AsJson<JsonOrder>());
        return table;
    }

    private static JsonOrder OrderOf(int items) => new()
    {
        Id = Guid.NewGuid(),
        Placed = DateTime.UtcNow,
        Lines = [.. Enumerable.Range(0, items).Select(i =>
            new JsonOrderLine { Sku = $"sku-{i}", Count = i, Price = i + 0.99m, IsGift = i % 2 == 0 })],
    };

    private static JsonGrainStorageSerializer Plain(IHost host, bool reads)
    {
        var settings = new JsonSerializerSettings(
            host.Services.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>().Value.JsonSerializerSettings);
        settings.ContractResolver = new StateContracts(new DefaultContractResolver(), settings, reads);
        return new(new OrleansJsonSerializer(
            Options.Create(new OrleansJsonSerializerOptions { JsonSerializerSettings = settings })));
    }

    private static void Compare(MarkdownTable table, string operation, int runs, Action plain, Action ours)
    {
        (Samples before, Samples after, Samples control) = (new(), new(), new());
        for (int run = -WarmingRuns; run < runs; run++)
        {
            (double first, double second, double third) =
                (Microseconds(plain), Microseconds(ours), Microseconds(plain));
            if (run < 0) continue;
            before.Add(first);
            after.Add(second);
            control.Add(third);
        }
        table.Add(operation, before.ToString("0.0"), after.ToString("0.0"), before.DividedBy(after).ToString("0.0"),
            before.DividedBy(control).ToString("0.00"));
    }

    private static double Microseconds(Action work)
    {
        (TimeSpan start, int count) = (Environment.CpuUsage.TotalTime, 0);
        for (; Environment.CpuUsage.TotalTime - start < Turn; count += 50)
            for (int i = 0; i < 50; i++) work();
        return (Environment.CpuUsage.TotalTime - start).TotalMicroseconds / count;
    }
}
