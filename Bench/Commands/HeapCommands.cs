using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Checks the memory of an application's silos, with the heap limit of a 1 GiB container.</summary>
internal static class HeapCommands
{
    public static Command CreateHeap(BenchOptions options)
    {
        var scenes = new Argument<HeapScene[]>("scenes")
        {
            Description = "The store's work, in this order.", DefaultValueFactory = _ => Enum.GetValues<HeapScene>(),
        };
        var command = new Command("heap", "The application suddenly takes half of the heap while the store is busy.")
        {
            scenes, options.Keys, options.Data,
        };
        command.SetAction((parsed, token) => HeapScenes.RunAsync(
            parsed.GetValue(options.Data)!, parsed.GetValue(scenes)!, parsed.GetValue(options.Keys), token));
        return command;
    }

    public static Command CreateChurn(BenchOptions options)
    {
        Option<double> seconds = BenchOptions.Positive("--seconds", 600, "How long they come and go.");
        Option<int> silos = BenchOptions.Count("--silos", 1, 3, "How many silos.", 3);
        var command = new Command("churn", "Clients, views and grains come and go, and the memory must level off.")
        {
            seconds, silos, options.Data,
        };
        command.SetAction((parsed, token) => Churn.RunAsync(
            parsed.GetValue(options.Data)!, parsed.GetValue(silos),
            TimeSpan.FromSeconds(parsed.GetValue(seconds)), token));
        return command;
    }
}
