using System.Runtime.CompilerServices;

namespace Orleans.Raft.Core.Tests;

/// <summary>For assertions that run millions of times.</summary>
internal static class Check
{
    /// <summary>Like <c>Assert.True</c>, but formats the message only on failure.</summary>
    public static void That(
        bool condition, [InterpolatedStringHandlerArgument(nameof(condition))] ref InvariantMessage message)
    {
        if (!condition) Assert.Fail(message.ToStringAndClear());
    }
}
