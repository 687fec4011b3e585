using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class StartRefusalTests
{
    [Fact]
    public async Task The_log_is_muted_after_a_refusal_only_until_the_host_starts_anyway()
    {
        using var lines = new LoggedLines();
        using IHost host = new HostBuilder().ConfigureLogging(log => log.AddProvider(lines))
            .ConfigureServices(StartRefusal.AddTo).Build();
        ILogger silo = host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("Orleans.Runtime.Silo");

        Log("first", new OrleansConfigurationException("Set a secret."));
        Log("second", failure: null);
        await host.StartAsync();
        Log("third", failure: null);
        await host.StopAsync();

        Assert.Single(lines.With("Set a secret."));
        Assert.Empty(lines.With("second"));
        Assert.Single(lines.With("third"));

        void Log(string text, Exception? failure) =>
            silo.Log(LogLevel.Error, default, text, failure, (line, _) => line);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_silo_program_refuses_broken_JSON_in_one_line()
    {
        await using var folders = new ApplicationSilos();
        (string program, string copy) = (ProgramFiles.Find("Silo"), folders.DirectoryOf(""));
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(program)!))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        await File.WriteAllTextAsync(Path.Combine(copy, "appsettings.json"), """{ "Logging": """);

        using ProgramProcess silo =
            ProgramProcess.Start(ProgramFiles.Command(Path.Combine(copy, Path.GetFileName(program)), ["--name", "a"]));
        (int code, _, string errors) = await silo.EndAsync();
        Assert.Equal(2, code);
        Assert.Matches(@"\AERR BadOption: .*appsettings.json cannot be read: .*LineNumber.*\s*\z", errors);
    }
}
