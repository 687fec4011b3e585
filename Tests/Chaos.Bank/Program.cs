using System.CommandLine;
using Orleans.Raft.Bank;
using Orleans.Raft.CommandLine;

var rounds = new Option<int>("--rounds") { Description = "How often a silo stalls.", DefaultValueFactory = _ => 2 };
var root = new RootCommand("Stalls silos beyond their time of death, under Orleans transactions.") { rounds };
root.SetAction(async (parsed, _) =>
{
    using var run = new BankRun();
    return await run.RunAsync(parsed.GetValue(rounds)) ? 0 : 1;
});
var directory = new Argument<string>("directory") { Description = "The run's directory." };
var silo = new Command("silo", "Runs one silo, which takes commands from its standard input.") { directory };
silo.SetAction(parsed => BankSilo.Serve(parsed.GetValue(directory)!));
root.Add(silo);
return await StrictCommandLine.RunAsync(root, args);
