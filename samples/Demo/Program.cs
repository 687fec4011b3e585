using Orleans.Raft.Demo;

Func<Stage, Task>? demo = args switch
{
    ["silos", .. var options] => stage => ShardsDemo.ServeAsync(stage, options),
    ["shards"] => ShardsDemo.RunAsync,
    ["kill-one"] => CounterDemo.RunAsync,
    _ => null,
};
if (demo is null)
{
    Console.Error.WriteLine("""
        Usage: dotnet run --project samples/Demo -- COMMAND
          silos [OPTION ...]  runs three silos with these options until Ctrl+C, and then deletes their data
          shards              adds groups under load, and shows that every silo then leads a part
          kill-one            kills one of three silos of the counter, and keeps counting
        """);
    return 2;
}

using var interruption = new CancellationTokenSource();
Console.CancelKeyPress += (_, press) =>
{
    press.Cancel = true;
    interruption.Cancel();
};
using var own = new Stage(interruption.Token);
try
{
    await demo(own);
    return 0;
}
catch (Exception) when (interruption.IsCancellationRequested)
{
    return 130;
}
catch (Exception failure) when (failure is InvalidOperationException or IOException or HttpRequestException or OperationCanceledException)
{
    Console.Error.WriteLine($"{own.LastLines}\n{failure.Message}");
    return 1;
}
