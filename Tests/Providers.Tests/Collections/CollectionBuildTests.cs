using System.Reflection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Providers.Tests.Generated;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A developer edits a grain with a collection, and starts each build on the same data folder.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class CollectionBuildTests : IDisposable
{
    /// <summary>Each run counts itself in the first entry, and adds another.</summary>
    private const string Source = """
        using System; using System.Threading.Tasks; using Orleans; using Orleans.Runtime;
        using Orleans.Raft.Grains.Interfaces; using Orleans.Raft.Providers.Tests;
        public enum Step { Open, Paid }
        [GenerateSerializer] public record Line
        {
            [Id(0)] public int Runs { get; set; }
            [Id(1)] public Step Step { get; set; }
            /* members */
        }
        public class LogGrain(/* states */ [PersistentDictionary("lines")] IPersistentDictionary<int, Line> lines)
            : Grain, IWeekGrain
        {
            public async Task<string> Run()
            {
                Line first = await lines.GetAsync(0) ?? new Line();
                (first.Runs, first.Step) = (first.Runs + 1, Step.Paid); /* changes */
                lines.Set(0, first);
                lines.Set(first.Runs, new Line());
                await lines.WriteChangesAsync();
                return $"{await lines.CountAsync()} {(await lines.PageAsync(1)).Entries[0].Value}";
            }
        }
        """;

    private static readonly (string, string) Note = ("/* members */", "[Id(2)] public string Note { get; set; }");

    private readonly CompiledSilo _silo = new();

    public void Dispose() => _silo.Dispose();

    [Fact]
    public async Task A_rollback_keeps_a_new_member_and_a_new_state_does_not_move_the_entries()
    {
        await RunAsync([Note, ("/* changes */", """first.Note = "kept";""")]);
        Assert.Equal("3 Line { Runs = 2, Step = Paid }", await RunAsync([]));
        Assert.Equal("4 Line { Runs = 3, Step = Paid, Note = kept }", await RunAsync(
            [Note, ("<int,", "<long,"), ("/* states */", """[PersistentState("n")] IPersistentState<int> n,""")]));
    }

    [Theory, InlineData("backup"), InlineData("export")]
    public async Task The_entries_continue_in_another_store(string command)
    {
        Assembly build = CompiledSilo.Compile("Log", Source);
        string file = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid():N}.tsv");
        await _silo.RunAsync(build, async host =>
        {
            await RunGrainAsync(host);
            return await SharedCluster.RunAsync(host.Services, $"{command} '{file}'");
        });
        using var other = new CompiledSilo();

        string said = await other.RunAsync(build, async host =>
        {
            if (command == "export")
                Assert.DoesNotContain("ERR", await SharedCluster.RunAsync(host.Services, $"import '{file}'"));
            return await RunGrainAsync(host);
        }, settings: command == "backup" ? [$"OrleansRaft:RestoreFrom={file}"] : []);

        File.Delete(file);
        Assert.Equal("3 Line { Runs = 2, Step = Paid }", said);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_build_that_would_misread_or_lose_the_entries_is_refused()
    {
        await RunAsync([]);

        Assert.Contains("Step.Paid: it reads as Held", await RefusalAsync(("Open, Paid", "Open, Held, Paid")));
        Assert.Contains("its keys were stored as Int32", await RefusalAsync(("<int,", "<decimal,")));
        Assert.Contains("collections 'lines' of the grain type 'log'", await RefusalAsync(("LogGrain", "BookGrain")));
        Assert.Contains("collections 'lines' of the grain type 'log'", await RefusalAsync(("lines\")", "rows\")")));
        Assert.StartsWith("3 Line { Runs = 2", await RunAsync([]));
    }

    /// <summary>In Development, a silo starts although a name has changed.</summary>
    private static void LeaveDevelopment(ISiloBuilder silo) => silo.Services
        .Where(service => !service.IsKeyedService).Select(service => service.ImplementationInstance)
        .OfType<IHostEnvironment>().Last().EnvironmentName = Environments.Production;

    private static Task<string> RunGrainAsync(IHost host) => CompiledSilo.GrainOf<IWeekGrain>(host, "log").Run();

    private async Task<string> RefusalAsync((string, string) edit) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync([edit], LeaveDevelopment))).Message;

    private Task<string> RunAsync((string Old, string New)[] edits, Action<ISiloBuilder>? configure = null)
    {
        string source =
            edits.Aggregate(Source, (text, edit) => text.Replace(edit.Old, edit.New, StringComparison.Ordinal));
        return _silo.RunAsync(CompiledSilo.Compile("Log", source), RunGrainAsync, configure);
    }
}
