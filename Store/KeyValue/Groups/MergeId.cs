namespace Orleans.Raft.KeyValue;

/// <summary>
/// Identifies a merge of two groups. The controller assigns ids in increasing order and never reuses them. 0 means no
/// merge. The text form is <c>m7</c>.
/// </summary>
internal readonly record struct MergeId(ulong Value) : IComparable<MergeId>
{
    public int CompareTo(MergeId other) => Value.CompareTo(other.Value);

    public static bool operator <(MergeId left, MergeId right) => left.Value < right.Value;

    public static bool operator >(MergeId left, MergeId right) => left.Value > right.Value;

    public static bool operator <=(MergeId left, MergeId right) => left.Value <= right.Value;

    public static bool operator >=(MergeId left, MergeId right) => left.Value >= right.Value;

    public override string ToString() => $"m{Value}";
}
