using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class SplitCommand : ShellCommand
{
    /// <summary>The largest key size that any store can allow. The controller checks the configured limit.</summary>
    private const int MostKeyBytes = 1 << 16;

    public override string Name => "split";

    public override string Usage => "split KEY";

    public override string Summary => "Divides the group that holds KEY in two; the second one begins with KEY.";

    public override string Details => "The key must not be the first key of a group already.";

    public override (int Min, int Max) ArgumentCount => (1, 1);

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        Word key = arguments[0];
        if (key.Bytes.IsEmpty)
        {
            throw new ShellException("EmptyKey",
                "the key is empty, and the first group begins with it already; use at least one byte");
        }
        if (key.Bytes.Length > MostKeyBytes)
        {
            throw new ShellException("KeyTooLarge",
                $"the key has {key.Bytes.Length} bytes; no key has more than {MostKeyBytes}");
        }
        // Copy the key: it may point into the line buffer, and the request may outlive an interrupted command.
        await ControllerJob.RunAsync(context, new SplitRequest(key.Bytes.ToArray()), $"split {Fields.Typed(key)}",
            cancellationToken);
    }
}
