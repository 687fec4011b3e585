using System.Globalization;
using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Simulator;

/// <summary>A grain that gives two states and a reminder the same number in one commit, while an operator rewrites one of them.</summary>
internal sealed class OrderGrain(StateWorld world, Random random)
{
    public static readonly string[] AllWork = ["joint commits", "joint conflicts"];

    private const string Reminder = ProviderKeys.Root + "reminders/app/order";

    private static readonly StateAddress[] s_states =
        [new(new(StateWorld.Service, "Default", "order", "order"), "1"), new(new(StateWorld.Service, "Keeping", "order", "audit"), "1")];

    private readonly HashSet<int> _refused = [];
    private RecordVersion[]? _versions;
    private int _sent, _acknowledged;

    public static IEnumerable<string> SplitKeys => [s_states[1].Path, Reminder];

    /// <summary>Describes how the rows of one moment differ; null if they agree.</summary>
    public static string? FindTear(Func<byte[], ReadOnlyMemory<byte>?> find)
    {
        int[] numbers =
        [
            .. s_states.Select(state => find(state.RowKey) is { } row && RecordHead.Decode(state.RowKey, row) is var head
                ? NumberOf(head.Value ?? find(head.Chunks!.KeyOf(0)))
                : 0),
            NumberOf(find(ProviderKeys.Encode(Reminder))),
        ];
        return numbers.Distinct().Count() > 1 ? $"a commit is torn: its two states and its reminder have {string.Join(", ", numbers)}" : null;
    }

    public static IEnumerable<byte[]> ChunkKeysIn(Func<byte[], ReadOnlyMemory<byte>?> find) => s_states
        .Select(state => find(state.RowKey) is { } row ? RecordHead.Decode(state.RowKey, row).Chunks : null).OfType<ChunkSet>()
        .SelectMany(chunks => Enumerable.Range(0, chunks.Count).Select(chunks.KeyOf));

    public Task CallAsync() => world.Silos[random.Next(world.Silos.Length)].TryAsync(async rows =>
    {
        await rows.Layout.RequireMovedAsync(default);
        await (_versions is null ? ReadAsync(rows) : random.Next(4) == 0 ? EditAsync(rows) : WriteAsync(rows, _versions));
    });

    public async Task ReadAsync(StateRows rows)
    {
        StoredRecord?[] read = await Together.AllAsync(s_states.Select(state => rows.ReadAsync(state, default)));
        foreach (int number in read.Select(record => NumberOf(record?.Value)))
        {
            if (number < _acknowledged || _refused.Contains(number))
                world.Violation($"a commit is torn: a state has {number}, after {_acknowledged} was acknowledged");
        }
        _versions = Array.ConvertAll(read, record => record?.Version ?? default);
    }

    private static int NumberOf(ReadOnlyMemory<byte>? value) =>
        value is { } bytes ? int.Parse(bytes.Span[..8], CultureInfo.InvariantCulture) : 0;

    private async Task WriteAsync(StateRows rows, RecordVersion[] expected)
    {
        int number = ++_sent;
        StateWrite[] writes = [.. s_states.Select((state, i) => new StateWrite(state, expected[i],
            new StateChange(ValueOf(number, random.Next(8) == 0 ? StateWorld.MaxValueBytes : Person.PatchedBytes), StateFacts.None)
            {
                Also = i == 0 ? new WritePlan().Put(ProviderKeys.Encode(Reminder), ValueOf(number, 0), Reason.Reminder) : null,
            }))];
        // After an unknown outcome, the next call expects the same versions.
        RecordWrite[] results = await rows.ChangeAllAsync(writes, default);
        bool isApplied = Array.TrueForAll(results, result => result.Applied);
        if (isApplied) _acknowledged = number;
        else _refused.Add(number);
        _versions = isApplied ? Array.ConvertAll(results, result => result.Version) : null;
        world.Count(isApplied ? "joint commits" : "joint conflicts");

        static byte[] ValueOf(int number, int bytes) => Encoding.ASCII.GetBytes($"{number:d8}".PadRight(bytes));
    }

    /// <summary>Gives one state a new version with the same value.</summary>
    private async Task EditAsync(StateRows rows)
    {
        StateAddress state = s_states[random.Next(s_states.Length)];
        if (await rows.ReadAsync(state, default) is { } read) await rows.ChangeAsync(state, read.Version, new(read.Value, StateFacts.None), default);
    }
}
