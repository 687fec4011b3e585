using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

internal interface IRehearsal
{
    /// <returns>Whether the build has passed.</returns>
    Task<bool> RunAsync(RehearsalSettings settings, TextWriter report, TextWriter progress);
}

/// <summary>Runs a rehearsal in place of the host's start, and ends the process.</summary>
/// <remarks>Invariant: nothing of the host starts. Its lifetime comes first, and the seeds enter the cluster only after
/// that. If the application replaces the lifetime, the first hosted service does the same while it is created.
/// </remarks>
internal sealed class RehearsalGate(RehearsalSettings settings, IServiceProvider services) : IHostLifetime
{
    private const int Passed = 0, HasFindings = 1, CouldNotRun = 2;

    /// <summary>Does nothing unless a rehearsal is asked for. Each call takes the host's lifetime again.</summary>
    public static void AddTo(IServiceCollection services, IConfiguration configuration)
    {
        if (RehearsalSettings.Read(configuration, Environment.GetCommandLineArgs()) is not { } settings) return;
        services.AddSingleton(settings).AddSingleton<IHostLifetime, RehearsalGate>();
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider =>
        {
            new RehearsalGate(settings, provider).WaitForStartAsync(default).GetAwaiter().GetResult();
            throw new InvalidOperationException("The rehearsal has ended the process.");
        }));
        services.PostConfigure<OrleansRaftSiloOptions>(Detach);
    }

    /// <returns>The process's exit code.</returns>
    public static async Task<int> RunAsync(
        RehearsalSettings settings, IServiceProvider services, TextWriter report, TextWriter errors)
    {
        string? problem = settings.Problem;
        try
        {
            if (problem is null && services.GetService<IRehearsal>() is { } rehearsal)
                return await rehearsal.RunAsync(settings, report, errors) ? Passed : HasFindings;
        }
#pragma warning disable CA1031 // A pipeline must be able to tell any failure from a finding.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            problem = failure.Message;
        }
        await errors.WriteLineAsync(
            $"The rehearsal could not run: {(problem ?? "this program keeps no states in the store").TrimEnd('.')}.");
        return CouldNotRun;
    }

    public async Task WaitForStartAsync(CancellationToken cancellationToken) =>
        Environment.Exit(
            await Task.Run(() => RunAsync(settings, services, Console.Out, Console.Error), CancellationToken.None));

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Orleans' serializers need the silo's name and address. Those must come from no directory and no seed.
    /// </summary>
    private static void Detach(OrleansRaftSiloOptions silo)
    {
        // A silo without data must name a seed. Nothing contacts it.
        silo.Seeds = silo.Address = $"{System.Net.IPAddress.Loopback}";
        (silo.SeedPort, silo.FirstSilos, silo.StoresData) = (null, null, false);
        (silo.RestoreFrom, silo.RestoreAt, silo.Follow, silo.Backup.To, silo.Backup.Continuous) =
            (null, null, null, null, false);
    }
}
