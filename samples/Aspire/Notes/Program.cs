using Orleans.Raft.KeyValue;

var builder = WebApplication.CreateBuilder(args);
// The AppHost says where the silos are.
builder.UseOrleansClient(client => client.AddOrleansRaftClient());
builder.Services.AddHealthChecks();
var app = builder.Build();
app.MapPut("/notes/{name}", async (string name, string text, IKeyValueStore store) =>
{
    await store.PutAsync($"notes/{name}", text);
    return Results.NoContent();
});
app.MapGet("/notes/{name}", async (string name, IKeyValueStore store) =>
    await store.GetTextAsync($"notes/{name}") is { } text ? Results.Text(text) : Results.NotFound());
app.MapHealthChecks("/health");
app.Run();
