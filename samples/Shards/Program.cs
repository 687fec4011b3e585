using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains.Interfaces;

var builder = Host.CreateApplicationBuilder();
builder.UseOrleansClient(client => client.UseOrleansRaft(args[0]));
using IHost host = builder.Build();
await host.StartAsync();

IKvGrain kv = host.Services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(0);
CancellationToken stop = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
while (!stop.IsCancellationRequested)
{
    await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => kv.Put($"users/{Random.Shared.Next(10_000):d4}", "hello")));
}
await host.StopAsync();
