using System.Collections;
using System.Text;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Finds the values that a class gives to the members which a stored object lacks. A build without such a
/// member may drop it if it still has that value, because it then reads back the same.</summary>
internal static class InitialValues
{
    private const int MaxBytes = 100;

    /// <returns>Null if all members begin as zero or null.</returns>
    public static ClassRow? RowOf(JsonObjectContract owner, JsonNet json)
    {
        StateMember[] members = [.. MemberLog.MembersOf(owner).Select(one => (StateMember)one.ValueProvider!)];
        if (members is [] || owner.CreatedType.IsAbstract) return null;

        // Two objects tell a constant from a value such as a new id.
        object? first = members[0].Maker.TryMakeInitial();
        object? second = members[0].Maker.TryMakeInitial();
        List<(string, string)> values = [];
        foreach (StateMember member in members)
        {
            string? text = "";
            bool isKnown = first is not null && second is not null && ApplicationCode.FailureOf(
                () => text = Describe(member, member.Get(first), member.Get(second), json)) is null;
            if (!isKnown || text is not null) values.Add((member.Property.PropertyName!, isKnown ? text! : ""));
        }
        return values is [] ? null : MemberLog.InitialValuesOf(owner.CreatedType, values);
    }

    /// <returns>Null for zero and null, and an empty text for a value that is no constant.</returns>
    private static string? Describe(StateMember member, object? value, object? again, JsonNet json)
    {
        if (Equals(value, member.Default)) return null;
        if (member.Property.Converter is not null) return "";
        if (value is IEnumerable items and not string)
            return items.Cast<object>().Any() ? "" : MemberLog.EmptyCollection;

        bool isConstant = value is IConvertible and not DateTime && value.Equals(again);
        if (!isConstant) return "";
        byte[] written = json.Write(value, member.Type);
        return written.Length > MaxBytes ? "" : Encoding.UTF8.GetString(written);
    }
}
