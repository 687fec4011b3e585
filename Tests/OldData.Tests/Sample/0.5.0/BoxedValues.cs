using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Json.NET cannot pass the member to the constructor.</summary>
[GenerateSerializer]
public sealed class Port(Uri? number)
{
    [Id(0)]
    public int Number { get; set; } = number?.Port ?? 0;

    public override string ToString() => $"{Number}";
}

/// <summary>A state that is no object, and one that only Orleans' binary format can hold.</summary>
internal sealed class BoxedValues() : ApplicationPart("0.5.0")
{
    public override void Configure(ISiloBuilder silo) => silo.AddOrleansRaftGrainStorage("boxes");

    public override async Task WriteAsync(IServiceProvider silo, string round)
    {
        await Storage(silo).WriteStateAsync("number", Box(round), new GrainState<object>(1.5m));
        var port = new Port(null) { Number = round.Length };
        await Storage(silo).WriteStateAsync("port", Box(round), new GrainState<object>(port));
    }

    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines)
    {
        foreach (string round in Rounds)
        {
            foreach (string name in (string[])["number", "port"])
            {
                var box = new GrainState<object>();
                await Storage(silo).ReadStateAsync(name, Box(round), box);
                lines.Add($"box {round} {name} = {box.State?.GetType().Name} {box.State}");
            }
        }
    }

    private static GrainId Box(string round) => GrainId.Create("box", round);

    private static IGrainStorage Storage(IServiceProvider silo) => silo.GetRequiredKeyedService<IGrainStorage>("boxes");
}
