using System.CommandLine;
using Orleans.Raft.Chaos.Providers;
using Orleans.Raft.CommandLine;

var rounds = new Option<int>("--rounds") { Description = "How often one silo is ended.", DefaultValueFactory = _ => 2 };
var root = new RootCommand("Kills silos under streams, the outbox, journals, jobs and the event store.") { rounds };
root.SetAction(async (parsed, _) =>
{
    using var silos = new Silos();
    return await new StreamsRun(silos).RunAsync(parsed.GetValue(rounds)) ? 0 : 1;
});
var silo = new Command("silo", "Runs one silo, until its standard input has a line or ends.");
silo.SetAction((_, _) => Silos.ServeAsync());
root.Add(silo);
var indexes = new Command("indexes", "Kills silos and splits groups under indexed writes and the build of an index.");
indexes.SetAction(async (_, _) =>
{
    using var silos = new Silos();
    return await new IndexesRun(silos).RunAsync() ? 0 : 1;
});
root.Add(indexes);
var kills = new Option<int>("--kills") { Description = "How often one silo is killed.", DefaultValueFactory = _ => 2 };
var atomic = new Command("atomic", "Kills, restarts and pauses silos under atomic calls, and plain ones.") { kills };
atomic.SetAction(async (parsed, _) =>
{
    using var silos = new Silos();
    return await new AtomicCallsRun(silos).RunAsync(parsed.GetValue(kills)) ? 0 : 1;
});
root.Add(atomic);
var transfers = new Command("transfers", "Kills, restarts and pauses closed silos under staged calls.") { kills };
transfers.SetAction(async (parsed, _) =>
{
    using var silos = new Silos();
    return await new TransfersRun(silos).RunAsync(parsed.GetValue(kills)) ? 0 : 1;
});
root.Add(transfers);
return await StrictCommandLine.RunAsync(root, args);
