using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

public sealed class KeepAllWarningTests
{
    [Theory]
    [InlineData("7", 1)]
    [InlineData("7s", 0)]
    public void Only_a_number_without_a_unit_causes_a_warning(string setting, int warnings)
    {
        var log = new LoggedLines();
        using var loggers = new LoggerFactory([log]);
        var options = new OrleansRaftSiloOptions { Backup = { To = "backups", Continuous = true, KeepAll = TimeSpan.FromSeconds(7) } };
        new KeepAllWarning(BackupServices.SettingsOf(options), loggers.CreateLogger<KeepAllWarning>(),
            new ConfigurationBuilder().AddCommandLine([$"OrleansRaft:Backup:KeepAll={setting}"]).Build()).Participate(null!);
        Assert.Equal(warnings, log.With("only 7 seconds").Count());
    }
}
