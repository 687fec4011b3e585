using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>The options that choose the sizes of states, and the loads that follow from them.</summary>
internal sealed class CartSizes
{
    private const int MostBytes = CartLine.MostLines * CartLine.Bytes;

    /// <summary>Large states get fewer callers, so that about this much is being written at once.</summary>
    private const int BytesInFlight = 4_096_000;

    public CartSizes() => Bytes.Validators.Add(result =>
    {
        if (result.Tokens.Any(token => !int.TryParse(token.Value, out int bytes) || bytes is < 200 or > MostBytes))
            result.AddError($"--bytes must be 200 to {MostBytes}.");
    });

    public Option<int[]> Bytes { get; } = new("--bytes")
    {
        Description = "Measures only writes of many callers, with states of about these sizes. Redis gets the store's JSON.",
        AllowMultipleArgumentsPerToken = true,
    };

    public Option<CartChange[]> Changes { get; } = new("--changes")
    {
        Description = "What a write changes in the largest of these states. In the others it is one member.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [CartChange.Member],
    };

    /// <returns>Empty without <see cref="Bytes"/>.</returns>
    public CartLoad[] LoadsOf(ParseResult parsed, CartLoad writes)
    {
        int[] sizes = parsed.GetValue(Bytes) ?? [];
        return
        [
            .. from bytes in sizes
               from change in bytes == sizes.Max() ? parsed.GetValue(Changes)! : [CartChange.Member]
               select writes with { Bytes = bytes, Change = change, Callers = Math.Min(writes.Callers, BytesInFlight / bytes), Seconds = 0.5 },
        ];
    }
}
