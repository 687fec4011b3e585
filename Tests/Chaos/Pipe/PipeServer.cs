using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>Serves clients of the store over this process's standard streams: many requests at a time, until the input
/// ends.</summary>
/// <param name="faults">Null if this process cannot inject faults into nodes.</param>
public sealed class PipeServer(
    IReadOnlyList<IKeyValueStore> clients, IClusterAdministration? administration, IFaultControl? faults) : IDisposable
{
    private readonly Lock _lock = new();
    private readonly StreamWriter _output = new(Console.OpenStandardOutput()) { AutoFlush = true };

    private IClusterAdministration Administration =>
        administration ?? throw new NotSupportedException("A client without the library cannot administer the store.");

    public async Task RunAsync()
    {
        using var input = new StreamReader(Console.OpenStandardInput());
        Write(PipeText.Ready);
        while (await input.ReadLineAsync() is { } line) _ = ServeAsync(line.Split(' '));
    }

    public void Dispose() => _output.Dispose();

    private async Task ServeAsync(string[] request)
    {
        string reply;
        try
        {
            IKeyValueStore store = clients[int.Parse(request[1], CultureInfo.InvariantCulture)];
            reply = string.Join(' ', [PipeText.Ok, .. await ExecuteAsync(store, request[2], request[3..])]);
        }
        catch (UnavailableException failure)
        {
            reply = $"{PipeText.Unavailable} {PipeText.Word(failure.Message)}";
        }
        catch (OutcomeUnknownException failure)
        {
            reply = $"{PipeText.Unknown} {PipeText.Word(failure.Message)}";
        }
#pragma warning disable CA1031 // Every exception is sent to the parent, where it ends the run.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            reply = $"{PipeText.Refused} {PipeText.Word(failure.ToString())}";
        }
        Write($"{request[0]} {reply} {PipeText.End}");
    }

    private void Write(string line)
    {
        lock (_lock) _output.WriteLine(line);
    }

    private async Task<IEnumerable<string>> ExecuteAsync(IKeyValueStore store, string verb, string[] words)
    {
        switch (verb)
        {
            case "get":
                var consistency = Enum.Parse<Consistency>(words[1]);
                return [PipeText.Word(await store.GetAsync(Key(words[0]), new ReadOptions(Consistency: consistency)))];
            case "put":
                await store.PutAsync(Key(words[0]), Key(words[1]));
                return [];
            case "append":
                await store.AppendAsync(Key(words[0]), Key(words[1]));
                return [];
            case "delete":
                await store.DeleteAsync(Key(words[0]));
                return [];
            case "cas":
                CompareAndSetResult result = await store.CompareAndSetAsync(Key(words[0]), PipeText.Bytes(words[1]),
                    PipeText.Bytes(words[2]));
                return [result.Applied ? "1" : "0", PipeText.Word(result.Current)];
            case "scan":
                var options = new ScanOptions(Limit: int.Parse(words[2], CultureInfo.InvariantCulture),
                    Reverse: words[3] == "1");
                var rows = new List<string>();
                await foreach (KeyValueEntry row in store.ScanAsync(Key(words[0]), Key(words[1]), options))
                    rows.AddRange([PipeText.Word(row.Key), PipeText.Word(row.Value)]);
                return rows;
            case "status":
                return Describe(await Administration.GetStatusAsync());
            case "split":
                await Administration.CompleteAsync(new SplitRequest(Key(words[0])) { IsRepeat = true },
                    TimeProvider.System);
                return [];
            case "merge":
                return [PipeText.Word(await MergeAsync(Key(words[0]), follow: words[1] == "1"))];
            case "check":
                return from check in await ReplicaCheck.RunAsync((KvClient)store)
                       where check.Value is not { AllAgree: true } || check.Value.Missing.Any()
                       select PipeText.Word($"the replicas of {check.Key} are not known to be equal");
            case "replicas":
                return (await Administration.GetStatusAsync()).Replicas.SelectMany(Describe);
            default:
                await BreakAsync(verb, words);
                return [];
        }
    }

    /// <summary>Merges the two groups whose ranges meet at a key.</summary>
    /// <param name="follow">Whether to wait until the merge has finished.</param>
    private async Task<string> MergeAsync(ReadOnlyMemory<byte> key, bool follow)
    {
        IReadOnlyList<GroupOverview> groups = (await Administration.AdministerAsync(new ListGroupsRequest())).Groups;
        GroupOverview? left = groups.FirstOrDefault(g => g.Descriptor.End.AsSpan().SequenceEqual(key.Span));
        GroupOverview? right = groups.FirstOrDefault(g => g.Descriptor.Start.AsSpan().SequenceEqual(key.Span));
        if (left is null || right is null) return "no groups meet there any more";
        var request = new MergeGroupsRequest(left.Descriptor.Group, right.Descriptor.Group);
        if (!follow) return (await Administration.AdministerAsync(request)).Text;
        try
        {
            await Administration.CompleteAsync(request, TimeProvider.System);
            return PipeText.Merged;
        }
        catch (AdministrationRefusedException refusal)
        {
            // The merge was abandoned, for instance because a group had no leader for too long.
            return refusal.Message;
        }
    }

    private Task BreakAsync(string verb, string[] words)
    {
        IFaultControl control = faults ?? throw new NotSupportedException($"{verb}: faults cannot be injected here.");
        return verb switch
        {
            "kill" => control.KillAsync(new NodeName(words[0])),
            "start" => control.StartAsync(new NodeName(words[0])),
            "isolate" => control.IsolateAsync(new NodeName(words[0])),
            "heal" => control.HealAsync(),
            _ => throw new NotSupportedException($"There is no verb {verb}."),
        };
    }

    /// <summary>Three words for each node: its name, up or down, and any problems of it or its replicas.</summary>
    private static IEnumerable<string> Describe(ClusterStatus status)
    {
        foreach (NodeStatus node in status.Nodes)
        {
            IEnumerable<string> failed = status.Replicas.Where(r => r.Node == node.Node && r.Role == "failed")
                .Select(r => $"{r.Group} failed: {r.Reason}");
            string problem = string.Join("; ", node.Problem is { } own ? failed.Prepend(own) : failed);
            yield return node.Node.Value;
            yield return node.IsUp ? "up" : "down";
            yield return PipeText.Word(problem);
        }
    }

    private static IEnumerable<string> Describe(ReplicaStatus replica) =>
    [
        replica.Group.ToString(), replica.Node.Value, replica.Role, Number(replica.Term.Value),
        Number(replica.Commit.Value), Number(replica.Applied.Value),
    ];

    private static string Number(ulong number) => number.ToString(CultureInfo.InvariantCulture);

    private static ReadOnlyMemory<byte> Key(string word) => PipeText.Bytes(word)!.Value;
}
