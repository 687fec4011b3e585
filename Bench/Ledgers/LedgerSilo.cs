using System.Diagnostics;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Processes;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Bench;

/// <summary>What a silo is asked to do. Each answers with one number.</summary>
internal enum LedgerWork
{
    /// <summary>Appends <c>Count</c> entries to the account, and gives the key of its newest.</summary>
    Fill,

    /// <summary>Activates the account on this silo, and gives the milliseconds until its newest page is read.</summary>
    Activate,

    /// <summary>Gives the milliseconds of one of <c>Count</c> deposits, which are made one after the other.</summary>
    Deposit,

    /// <summary>Gives the deposits per second of <c>Count</c> callers, each of which has its own account.</summary>
    LoadLedgers,

    /// <summary>Does the same with accounts that have no ledger.</summary>
    LoadBalances,

    /// <summary>Gives the bytes that the process has allocated so far.</summary>
    CountAllocated,
}

/// <param name="Silos">Over how many silos the accounts of a load are spread. The first is that of the callers.</param>
internal sealed record LedgerStep(
    LedgerWork Work, long Account = 0, int Count = 0, double Seconds = 0, int Silos = ApplicationProcesses.Count);

/// <summary>One of three silos with accounts. Its other settings are in its environment.</summary>
/// <param name="FillEntries">How many entries one commit of a fill has.</param>
internal sealed record LedgerSilo(int FillEntries)
{
    public const string StepName = "ledger-silo";

    /// <summary>Answers each line of its input, until the input ends.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        IHost host = new HostBuilder()
            .ConfigureAppConfiguration(configuration => configuration.AddEnvironmentVariables())
            .UseOrleans(silo => silo.UseOrleansRaft().AddOrleansRaftGrainStorage(TransferSilo.Storage)).Build();
        await host.StartAsync(cancellationToken);
        Console.WriteLine(ApplicationProcesses.Ready);
        while (await Task.Factory.StartNew(Console.ReadLine, cancellationToken, TaskCreationOptions.LongRunning,
            TaskScheduler.Default) is { } line)
        {
            double answer = await AnswerAsync(host.Services, JsonSerializer.Deserialize<LedgerStep>(line)!);
            Console.WriteLine(JsonSerializer.Serialize(answer));
        }
    }

    /// <summary>Lets callers call for some time, each with its number, and returns the calls per second.</summary>
    public static async Task<double> LoadAsync(int callers, double seconds, Func<int, Task> call)
    {
        long calls = 0;
        var clock = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(async () =>
        {
            for (; clock.Elapsed.TotalSeconds < seconds; Interlocked.Increment(ref calls)) await call(caller);
        })));
        return calls / clock.Elapsed.TotalSeconds;
    }

    /// <summary>Orleans places grains by the load of the moment, which would favour one kind of accounts.</summary>
    private static async Task<double> LoadAsync<TAccount>(IServiceProvider services, LedgerStep step)
        where TAccount : IDepositAccount
    {
        SiloAddress own = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        SiloAddress[] silos = [.. services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Keys
            .OrderBy(silo => !silo.Equals(own))];
        IGrainFactory grains = services.GetRequiredService<IGrainFactory>();
        TAccount[] accounts = await Task.WhenAll(Enumerable.Range(0, step.Count).Select(async caller =>
        {
            TAccount account = grains.GetGrain<TAccount>((step.Silos * step.Count) + caller);
            SiloAddress silo = silos[caller % step.Silos];
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
            return silo.Equals(await account.Locate()) ? account : throw new BenchException("A grain is misplaced.");
        }));
        return await LoadAsync(step.Count, step.Seconds, caller => accounts[caller].Deposit(1));
    }

    private static async Task<double> ActivateAsync(ILedgerAccount account, SiloAddress silo)
    {
        await account.Deactivate();
        // The activation leaves the directory after its reply.
        await Task.Delay(TimeSpan.FromMilliseconds(50));
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        long start = Stopwatch.GetTimestamp();
        await account.ReadNewestPage();
        return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
    }

    private async Task<double> AnswerAsync(IServiceProvider services, LedgerStep step)
    {
        ILedgerAccount account = services.GetRequiredService<IGrainFactory>().GetGrain<ILedgerAccount>(step.Account);
        switch (step.Work)
        {
            case LedgerWork.Fill:
                for (int left = step.Count; left > 0; left -= FillEntries)
                    await account.Deposit(Math.Min(left, FillEntries));
                return await account.ReadNewestPage();
            case LedgerWork.Activate:
                return await ActivateAsync(account, services.GetRequiredService<ILocalSiloDetails>().SiloAddress);
            case LedgerWork.Deposit:
                long start = Stopwatch.GetTimestamp();
                for (int call = 0; call < step.Count; call++) await account.Deposit(1);
                return Stopwatch.GetElapsedTime(start).TotalMilliseconds / step.Count;
            case LedgerWork.LoadLedgers:
                return await LoadAsync<ILedgerAccount>(services, step);
            case LedgerWork.LoadBalances:
                return await LoadAsync<IBareAccount>(services, step);
            default:
                return GC.GetTotalAllocatedBytes(precise: true);
        }
    }
}
