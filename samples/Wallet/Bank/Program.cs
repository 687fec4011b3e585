using Wallet;

var builder = WebApplication.CreateBuilder(args);
// The settings OrleansRaft:Secret and OrleansRaft:DataToken close the cluster, and let the front end in.
builder.UseOrleans(silo => silo.UseOrleansRaft()
    .AddStateIndex<AccountState>(AccountState.ByOwner, account => account.Owner));
var app = builder.Build();
app.MapHealthChecks("/health");
app.Run();
