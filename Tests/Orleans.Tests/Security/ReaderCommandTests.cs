using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;
using Orleans.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests what <c>kv</c> tells somebody who may only read.</summary>
[Collection(nameof(ClosedCluster))]
public sealed class ReaderCommandTests(ClosedCluster cluster)
{
    [Fact]
    public async Task A_change_is_denied_in_plain_words_and_without_a_warning()
    {
        IHost admin = await cluster.ConnectAsync(cluster.Tokens[Access.Administration]);
        IHost reader = await cluster.ConnectAsync(cluster.Tokens[Access.Read]);
        await cluster.Silos[0].Services.GetStore().PutAsync("reader/k", "1");
        await cluster.Silos[0].Services.GetRequiredKeyedService<IGrainStorage>("Default")
            .WriteStateAsync("draft", admin.Draft().GetGrainId(), new GrainState<List<string>>(["saved"]));
        string rows = cluster.Hosts.DirectoryOf("rows.tsv"), backup = cluster.Hosts.DirectoryOf("reader.backup");
        await File.WriteAllTextAsync(rows, "reader/k\t2\n");
        Assert.StartsWith("back", await RunAsync(admin, $"backup '{backup}'"));

        foreach (string command in (string[])
        [
            "put k v", "incr k", "del --prefix reader/", "txn put a 1", $"import '{rows}'", $"backup '{backup}2'",
            $"restore '{backup}'", $"restore '{backup}' --prefix reader/ --yes", "state put draft 0 draft '[]'",
            "state del draft 0", $"state restore draft 0 --from '{backup}'", "groups add 1", "node drain silo-0",
            "split m", "transfer g1 silo-0", "balance off", "upgrade finish", "check", "recover all", "token",
            "secret close",
        ])
        {
            string said = await RunAsync(reader, command);
            Assert.Contains("ERR AccessDenied", said);
            Assert.DoesNotMatch(@"Warning|Exception|Grain\.|[a-z]Request", said);
        }
    }

    /// <returns>The output, followed by the warnings.</returns>
    private static async Task<string> RunAsync(IHost client, string command)
    {
        using var log = new StringWriter();
        using var output = new MemoryStream();
        await new ShellSession(
            client.Get<IKeyValueStore>(), client.Get<IClusterAdministration>(), null, null, new() { Log = log })
        {
            States = client.Get<IStateEditor>(),
            AuditLog = client.Get<IAuditLog>(),
            Access = client.Get<IAccessAdministration>(),
        }.RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(command)), output);
        return Encoding.UTF8.GetString(output.ToArray()) + log;
    }
}
