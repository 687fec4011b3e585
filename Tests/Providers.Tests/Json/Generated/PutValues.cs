using System.Collections;
using System.Globalization;
using System.Reflection;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>The value that a program has put into a <see cref="ChangedClass"/> for each meaning.</summary>
internal sealed class PutValues(ChangedClass change)
{
    private readonly Dictionary<int, int> _values = [];

    /// <summary>Gives each member a value that names its meaning and the round.</summary>
    public static void Fill(ChangedClass.Version version, object state, int round)
    {
        foreach (ChangedClass.Member member in version.Members)
        {
            FieldInfo field = FieldOf(state, member);
            int value = ValueOf(version, member, round);
            field.SetValue(state, field.FieldType.IsEnum ? Enum.Parse(field.FieldType, version.Roles[^1].Name)
                : field.FieldType.IsGenericType ? Activator.CreateInstance(field.FieldType, new List<int> { value })
                : Convert.ChangeType(value, field.FieldType, CultureInfo.InvariantCulture));
        }
    }

    /// <summary>Call it once the values of <see cref="Fill"/> are stored.</summary>
    /// <param name="isReplaced">Whether the object is another one than the build has read.</param>
    public void RecordStored(ChangedClass.Version version, int round, bool isReplaced)
    {
        // Without a declaration, a new object must not drop the members of the newer build either.
        if (isReplaced && (change.IsEvent || change.WhenReplaced == "Drop")) _values.Clear();
        if (version.Removed is not null) _values.Remove(change.Old.Members[1].Meaning);
        foreach (ChangedClass.Member member in version.Members)
            _values[member.Meaning] = ValueOf(version, member, round);
    }

    /// <summary>Compares each member of an object that a build has read with what the programs have put there.
    /// </summary>
    public void Check(ChangedClass.Version version, object state)
    {
        foreach (ChangedClass.Member member in version.Members)
        {
            int? read = FieldOf(state, member).GetValue(state) switch
            {
                Enum role => Array.Find(version.Roles, one => one.Name == $"{role}")?.Meaning,
                IEnumerable items => items.Cast<int>().Single(),
                var number => Convert.ToInt32(number, CultureInfo.InvariantCulture),
            };
            int expected = _values.GetValueOrDefault(member.Meaning, member.Initial);
            // A build reads an enum's member that it lacks as a number without a name.
            bool isUnknownRole = read is null && version.Roles.All(role => role.Meaning != expected);
            Assert.True(read == expected || isUnknownRole, $"{member.Name} reads as {read}, and not as {expected}.");
        }
    }

    private static int ValueOf(ChangedClass.Version version, ChangedClass.Member member, int round) =>
        member.Type == "Role" ? version.Roles[^1].Meaning : (round * 10) + member.Meaning;

    private static FieldInfo FieldOf(object state, ChangedClass.Member member) =>
        state.GetType().GetField($"<{member.Name}>k__BackingField", StateContracts.Declared)!;
}
