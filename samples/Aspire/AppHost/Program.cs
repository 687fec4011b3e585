var builder = DistributedApplication.CreateBuilder(args);
var orleans = builder.AddOrleans("counters");

foreach (var silo in orleans.AddOrleansRaftSilos<Projects.Counter>("silo", count: 3))
    silo.WithHttpEndpoint().WithHttpHealthCheck("/health");

builder.AddProject<Projects.Notes>("notes").WithReference(orleans.AsClient())
    .WithHttpEndpoint().WithHttpHealthCheck("/health");

builder.Build().Run();
