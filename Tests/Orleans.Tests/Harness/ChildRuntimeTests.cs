using System.Text.RegularExpressions;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

public sealed partial class ChildRuntimeTests
{
    [Fact]
    public void Silos_get_other_runtime_settings_than_the_shipped_ones_only_in_a_plain_run()
    {
        IEnumerable<string> variables = ProgramFiles.Command(ProgramFiles.Find("Silo"), []).Environment.Keys;
        string[] overrides = [.. variables.Where(name => RuntimeSetting().IsMatch(name))];
        if (Effort.IsThorough) Assert.Empty(overrides);
        else Assert.Contains("DOTNET_TC_CallCounting", overrides);
    }

    [GeneratedRegex("^DOTNET_(Tiered|TC_|GC|ThreadPool_|EnableWriteXorExecute|ReadyToRun)", RegexOptions.IgnoreCase)]
    private static partial Regex RuntimeSetting();
}
