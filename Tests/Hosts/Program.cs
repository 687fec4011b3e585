using System.CommandLine;
using System.Runtime.InteropServices;
using Orleans.Raft.Chaos;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Hosts;

const int Interrupted = 130;

var arguments = new HostsArguments();
arguments.Root.SetAction((parsed, _) => ExecuteAsync(interrupt => CutAsync(arguments.Read(parsed), interrupt)));
arguments.Root.Add(GatewaysCommand.Create(ExecuteAsync));
arguments.Root.Add(ClosingCommand.Create(ExecuteAsync));
return await StrictCommandLine.RunAsync(arguments.Root, args,
    new InvocationConfiguration { ProcessTerminationTimeout = null });

static async Task<bool> CutAsync(HostsCommand command, CancellationToken interrupt)
{
    bool isWell = await command.RunAsync(Console.WriteLine, interrupt);
    int late = command.Reports.Count(cut => cut.IsLate);
    if (late > 0)
        Console.WriteLine($"FAILED: after {late} of {command.Reports.Count} cuts the majority did not go on within "
            + $"{CutReport.Bound.TotalSeconds} s");
    return isWell && late == 0;
}

static async Task<int> ExecuteAsync(Func<CancellationToken, Task<bool>> run)
{
    using var interrupt = new CancellationTokenSource();
    using PosixSignalRegistration onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Cancel);
    using PosixSignalRegistration onTerminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Cancel);
    try
    {
        return await run(interrupt.Token) ? 0 : 1;
    }
    catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
    {
        Console.WriteLine("interrupted: everything that was started has been ended; no verdict");
        return Interrupted;
    }
    catch (Exception failure) when (failure is ChaosException or TimeoutException)
    {
        Console.WriteLine($"FAILED: {failure.Message}");
        return 1;
    }
    catch (NetworkException obstacle)
    {
        await Console.Error.WriteLineAsync($"ERR Hosts cannot be laid out here: {obstacle.Message}. It needs Linux, ip "
            + "(iproute2), nft (nftables) and root.");
        return 2;
    }
    catch (Exception failure) when (failure is ArgumentException or FileNotFoundException)
    {
        await Console.Error.WriteLineAsync($"ERR {failure.Message}");
        return 2;
    }

    void Cancel(PosixSignalContext context)
    {
        context.Cancel = true;
        interrupt.Cancel();
    }
}
