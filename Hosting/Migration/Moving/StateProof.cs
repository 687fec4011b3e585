using System.Reflection;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Migration;

/// <summary>Compares what a grain reads from the other provider with what it reads from given bytes in the store.</summary>
/// <remarks>
/// Fields are compared, so computed properties do not count. Nor does a field that differs between two reads of the
/// same row, such as one that begins with the time: it is not stored.
/// </remarks>
internal sealed class StateProof<T>(
    StateRecord state, GrainState<T> theirs, Func<Task<GrainState<T>>> readAgain, OrleansRaftStateOptions options)
{
    private HashSet<MemberInfo>? _unstored;

    /// <returns>The name of a member that differs; null if none does.</returns>
    public async Task<string?> FindLossAsync(ReadOnlyMemory<byte> stored, CancellationToken token) =>
        await FindDifferenceAsync(await state.DeserializeAsync<T>(stored, options, token));

    /// <inheritdoc cref="FindLossAsync"/>
    public async Task<string?> FindDifferenceAsync(T? copy)
    {
        if (Compare(copy, []) is null) return null;
        _unstored ??= FindUnstored(await readAgain());
        return StateComparison.NameOf(Compare(copy, _unstored));
    }

    private HashSet<MemberInfo> FindUnstored(GrainState<T> again)
    {
        HashSet<MemberInfo> members = [];
        while (again.ETag == theirs.ETag && Compare(again.State, members) is FieldInfo field) members.Add(field);
        return members;
    }

    private MemberInfo? Compare(T? other, HashSet<MemberInfo> ignored) => theirs.State is { } own
        ? new StateComparison { Ignored = ignored, IsExact = true }.FindLostMember(own, other)
        : other is null ? null : typeof(T);
}
