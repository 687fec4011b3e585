using System.Buffers.Binary;
using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Numerics;
using System.Reflection;
using Newtonsoft.Json.Serialization;
using JsonTokenType = System.Text.Json.JsonTokenType;

namespace Orleans.Raft.States;

/// <summary>The types that the members had when a binary copy was made. Orleans' binary format does not store them, and
/// would read the <c>int</c> 5 as the <c>decimal</c> 0.0000005960464.</summary>
/// <remarks>A shape has two checksums for each member: one of its class and id, and one of its type. So members may be
/// added, removed and renamed.</remarks>
internal static class BinaryShape
{
    private const int MemberBytes = 8;

    /// <summary>A checksum does not give its id back, so the ids up to this one are tried. Orleans derives larger ones
    /// only for public properties, which the JSON shows too.</summary>
    private const int MaxTriedId = 2047;

    private static readonly ConcurrentDictionary<Type, Dictionary<uint, (int Id, bool IsParameter)>> s_unusedIds = [];

    /// <returns>Null if the copy has none of the application's members.</returns>
    public static byte[]? Of(StateCodecs codecs, byte[] copy)
    {
        HashSet<Type> classes = ClassesOf(codecs, codecs.Binary.Read(copy), copy);
        // A shape has no names, so the store gets those of the ids. The JSON need not have all of these classes.
        foreach (Type type in classes.Where(type => MemberIds.IsOwn(type) && MemberIds.IsMarked(type)))
            codecs.Classes.NamesOf(type);
        Member[] members = MembersOf(classes);
        byte[] shape = new byte[members.Length * MemberBytes];
        foreach ((int i, Member member) in members.Index())
        {
            BinaryPrimitives.WriteUInt32LittleEndian(shape.AsSpan(i * MemberBytes), member.KeyOf(usesAlias: true));
            BinaryPrimitives.WriteUInt32LittleEndian(
                shape.AsSpan((i * MemberBytes) + 4), member.TypeOf(usesAlias: true));
        }
        return shape is [] ? null : shape;
    }

    /// <param name="value">What this build has read from the copy.</param>
    /// <returns>The members of the copy that this build lacks. Its JSON need not show them.</returns>
    /// <exception cref="InvalidDataException">A member has another type now.</exception>
    public static IEnumerable<MissingId> Require(StateCodecs codecs, object? value, byte[] copy, byte[] shape)
    {
        ILookup<uint, uint> types = shape.Chunk(MemberBytes).Where(pair => pair.Length == MemberBytes).ToLookup(
            pair => BinaryPrimitives.ReadUInt32LittleEndian(pair),
            pair => BinaryPrimitives.ReadUInt32LittleEndian(pair.AsSpan(4)));
        (HashSet<Type> classes, int known) = (ClassesOf(codecs, value, copy), 0);
        foreach (Member member in MembersOf(classes))
        {
            // A class may have got its alias since.
            uint[] stored = [.. types[member.KeyOf(usesAlias: true)], .. types[member.KeyOf(usesAlias: false)]];
            if (stored is not []) known++;
            if (stored is [] || stored.Contains(member.TypeOf(usesAlias: true))
                || stored.Contains(member.TypeOf(usesAlias: false))) continue;
            throw Changed(member.Level, member.Id.Name);
        }
        return known >= types.Count ? []
            : from owner in classes
              from level in MemberIds.Levels(owner).Where(MemberIds.IsOwn)
              let unused = UnusedIdsOf(level)
              from stored in types
              where unused.ContainsKey(stored.Key)
              select new MissingId(owner, level, unused[stored.Key].Id, unused[stored.Key].IsParameter);
    }

    /// <summary>A copy of 0.5.0 or earlier has no shape. Its members must have the numbers that its JSON shows.
    /// </summary>
    /// <param name="holder">The innermost member that holds the value.</param>
    /// <inheritdoc cref="Require"/>
    public static void RequireNumbers(StateCodecs codecs, object? value, StoredValue? json, FieldInfo? holder = null)
    {
        LargeStack.EnsureRoom();
        if (value is null || json is null) return;
        switch (codecs.Classes.ContractOf(value.GetType()))
        {
            case JsonPrimitiveContract when holder is not null && json.Kind == JsonTokenType.Number
                && Convert.GetTypeCode(value) is >= TypeCode.SByte and <= TypeCode.Decimal:
                double shown = double.Parse(json.Bytes, CultureInfo.InvariantCulture);
                // A float has only seven digits.
                if (Math.Abs(Convert.ToDouble(value, CultureInfo.InvariantCulture) - shown) <= 1e-6 * Math.Abs(shown))
                    break;
                throw Changed(holder.DeclaringType!, MemberIds.NameOf(holder));
            case JsonObjectContract { ItemConverter: null } owner:
                foreach (JsonProperty member in owner.Properties.Where(one => one.Converter is null))
                {
                    if (member.ValueProvider is StateMember { IsSerialized: true, Field: { } field })
                        RequireNumbers(codecs, field.GetValue(value), json[member.PropertyName!], field);
                }
                break;
            case JsonArrayContract when value is IList items:
                foreach ((object? item, StoredValue part) in items.Cast<object?>().Zip(json["$values"]?.Parts ?? []))
                    RequireNumbers(codecs, item, part, holder);
                break;
        }
    }

    private static InvalidDataException Changed(Type owner, string member) => new(
        $"'{owner}.{member}' cannot be read, because its type has changed, and it is kept in Orleans' binary format. "
        + "The stored state is unchanged. Give the member its former type. If the state has an '$exact', you can "
        + "also remove that, to keep only what its JSON shows.");

    /// <summary>A comparison with a second read finds the classes of all objects.</summary>
    private static HashSet<Type> ClassesOf(StateCodecs codecs, object? value, byte[] copy)
    {
        if (value is null) return [];
        var comparison = new StoredComparison(codecs, isBinary: true);
        comparison.FindLostMember(value, codecs.Binary.Read(copy));
        return comparison.Classes;
    }

    private static Member[] MembersOf(HashSet<Type> classes) =>
    [
        .. from level in classes.SelectMany(MemberIds.Levels).Where(MemberIds.IsOwn)
               .Select(MemberIds.DefinitionOf).Distinct()
           from id in MemberIds.Of(level)
           let type = level.GetField(id.Name, StateContracts.Declared)?.FieldType
               ?? level.GetProperty(id.Name, StateContracts.Declared)?.PropertyType
           where type is not null
           select new Member(level, id, type),
    ];

    /// <summary>The ids that one class of a hierarchy lacks, by the checksums that a shape would have for them.
    /// </summary>
    private static Dictionary<uint, (int Id, bool IsParameter)> UnusedIdsOf(Type level) =>
        s_unusedIds.GetOrAdd(MemberIds.DefinitionOf(level), static level =>
            (from name in new[] { NameOf(level, usesAlias: true), NameOf(level, usesAlias: false) }.Distinct()
             from id in Enumerable.Range(0, MaxTriedId + 1)
             from isParameter in (bool[])[false, true]
             where !MemberIds.Of(level).Any(one => one.Id == id && one.IsParameter == isParameter)
             select (Key: KeyOf(name, isParameter, id), Id: (id, isParameter)))
            .DistinctBy(one => one.Key).ToDictionary());

    private static uint KeyOf(string level, bool isParameter, int id) => SumOf($"{level} {isParameter} {(uint)id}");

    /// <summary>Types have one name if Orleans reads each of them as the other, or fails.</summary>
    private static string NameOf(Type type, bool usesAlias)
    {
        if (Nullable.GetUnderlyingType(type) is { } inner) return NameOf(inner, usesAlias);
        if (type.IsArray) return $"{NameOf(type.GetElementType()!, usesAlias)}[{type.GetArrayRank()}]";
        if (type.IsGenericParameter) return $"!{type.GenericParameterPosition}";
        if (type == typeof(short) || type == typeof(int)) return NameOf(typeof(long), usesAlias);
        if (type == typeof(float)) return NameOf(typeof(double), usesAlias);
        string? alias =
            usesAlias ? type.GetCustomAttributes<AliasAttribute>(inherit: false).FirstOrDefault()?.Alias : null;
        return $"{alias ?? MemberIds.DefinitionOf(type).FullName}"
            + $"<{string.Join(',', type.GenericTypeArguments.Select(argument => NameOf(argument, usesAlias)))}>";
    }

    private static uint SumOf(string text) => text.Aggregate(0u, (sum, next) => BitOperations.Crc32C(sum, next));

    private sealed record Member(Type Level, MemberId Id, Type Type)
    {
        public uint KeyOf(bool usesAlias) => BinaryShape.KeyOf(NameOf(Level, usesAlias), Id.IsParameter, Id.Id);

        public uint TypeOf(bool usesAlias) => SumOf(NameOf(Type, usesAlias));
    }
}

/// <summary>An id that a binary copy has, and that this build's class lacks.</summary>
/// <param name="Level">The <paramref name="Owner"/>, or the base class that had the id.</param>
internal sealed record MissingId(Type Owner, Type Level, int Id, bool IsParameter);
