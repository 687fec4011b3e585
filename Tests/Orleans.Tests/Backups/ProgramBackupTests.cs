using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// The programs ship newer libraries for the clouds and for compression than the packages name. Other tests run in a
/// process that has the older ones.
/// </summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class ProgramBackupTests
{
    [S3Fact]
    public Task Kv_restores_what_the_Silo_program_has_saved_in_S3() => OwnNetwork.RunAsync(static async () =>
    {
        using var server = new S3Server();
        await server.ReadyAsync();
        await SaveAndRestoreAsync(server.PlaceOf("shop"));
    });

    [AzuriteFact]
    public Task Kv_restores_what_the_Silo_program_has_saved_in_Azure() => OwnNetwork.RunAsync(static async () =>
    {
        using var server = new AzuriteServer();
        await server.ReadyAsync();
        await SaveAndRestoreAsync($"azure://{AzuriteServer.Container}/shop");
    });

    private static async Task SaveAndRestoreAsync(string place)
    {
        await using var folders = new ApplicationSilos();
        int first = FreePort(), second = FreePort();
        using (ProgramProcess writer = await StartAsync(folders.DirectoryOf("first"), first))
        {
            Assert.Equal("OK\n", (await KvAsync(first, "put", "greeting", "hello")).Output);
            writer.Terminate();
            await writer.EndAsync();
        }
        // Backups begin only now, so that each has the key.
        using ProgramProcess saver = await StartAsync(folders.DirectoryOf("first"), first, "--backup-to", place);
        using ProgramProcess empty = await StartAsync(folders.DirectoryOf("second"), second);
        await RaftTestCluster.WaitAsync("a backup is restored",
            async () => (await KvAsync(second, "restore", place)).ExitCode == 0);
        Assert.Equal("hello\n", (await KvAsync(second, "get", "greeting")).Output);
    }

    private static async Task<ProgramProcess> StartAsync(string directory, int gateway, params string[] more)
    {
        var silo = ProgramProcess.Start("Silo", ["--name", "one", "--nodes", "one", "--data", directory,
            "--silo-port", $"{FreePort()}", "--gateway-port", $"{gateway}", .. more]);
        Assert.Equal("ready one", await silo.ReadLineAsync());
        return silo;
    }

    private static Task<(int ExitCode, string Output, string Errors)> KvAsync(int gateway, params string[] command) =>
        ProgramProcess.RunAsync("Client", ["--gateways", $"127.0.0.1:{gateway}", .. command]);
}
