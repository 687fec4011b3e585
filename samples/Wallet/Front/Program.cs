using Wallet;

var builder = WebApplication.CreateBuilder(args);
// The settings OrleansRaft:Seeds and OrleansRaft:Token say where the bank is, and let this client in.
builder.UseOrleansClient(client => client.UseOrleansRaft());
var app = builder.Build();
Endpoints.Map(app);
app.Run();
