using System.Runtime.CompilerServices;

namespace Orleans.Raft.Core;

/// <summary>
/// The deliberate bug that is switched on in one instance, normally none. Only tests can switch one on, which
/// <c>FaultPointTests</c> checks.
/// </summary>
internal readonly record struct FaultPoints
{
    // The fault point's number plus one; 0 if none is switched on.
    private readonly int _number;

    public FaultPoints(FaultPoint point) => _number = (int)point + 1;

    // Called on the hottest paths, where the compiler would not always inline it.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Has(FaultPoint point) => _number == (int)point + 1;
}
