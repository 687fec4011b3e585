using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Identifies a session across all groups, because sessions follow their keys through splits and merges. It consists of
/// the group that opened the session and a number that this group never reuses. Its text form is <c>g7.s1</c>. 0 means
/// none.
/// </summary>
internal readonly record struct SessionId(ulong Value)
{
    private const int NumberBits = 32;

    public static readonly SessionId None;

    public bool IsNone => Value == 0;

    /// <summary>The group that opened the session.</summary>
    public GroupId Group => new((uint)(Value >> NumberBits));

    /// <summary>The session's number within the group that opened it, starting at 1.</summary>
    public uint Number => (uint)Value;

    public static SessionId Of(GroupId group, uint number) => new(((ulong)group.Value << NumberBits) | number);

    public override string ToString() => $"{Group}.s{Number}";
}
