using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>Finds the fields behind a class's members. It judges a getter by its results and never by its code, which
/// tools for coverage rewrite.</summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class JsonFields
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>A type and its base classes.</summary>
    public static IEnumerable<Type> Lineage(Type type)
    {
        for (Type? at = type; at is not null; at = at.BaseType) yield return at;
    }

    public static IEnumerable<FieldInfo> All(Type type) => Lineage(type).SelectMany(at => at.GetFields(Declared));

    public static bool IsOfDotNet(Type type) =>
        type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal));

    /// <summary>Whether a field is named after a member, as <c>_lines</c> is after <c>Lines</c>.</summary>
    public static bool IsNamedAfter(FieldInfo field, MemberInfo member) =>
        field.Name[(field.Name.StartsWith("m_", StringComparison.Ordinal) ? 2 : 0)..].TrimStart('_')
            .Equals(member.Name, StringComparison.OrdinalIgnoreCase);

    /// <summary>The field itself, or the field that a property's getter returns unchanged; otherwise null.</summary>
    public static FieldInfo? Behind(MemberInfo member, Type owner)
    {
        if (member is not PropertyInfo { GetMethod: { } getter } property) return member as FieldInfo;
        FieldInfo[] fields = [.. All(owner).Where(field => field.FieldType.IsAssignableTo(property.PropertyType))];
        if (getter.IsDefined(typeof(CompilerGeneratedAttribute)) && Array.Find(fields, field =>
                field.Name == $"<{member.Name}>k__BackingField" && field.DeclaringType == member.DeclaringType)
            is { } generated) return generated;
        // A getter of .NET may run native code, which must not get a made-up object.
        if (IsOfDotNet(member.DeclaringType!) || owner.IsAbstract)
            return Array.Find(fields, field => IsNamedAfter(field, member));
        return Array.Find(fields, field => Returns(property, owner, field));
    }

    /// <summary>Whether a getter returns a field, both if that is empty and if it is not, whatever the other fields
    /// hold.</summary>
    private static bool Returns(PropertyInfo property, Type owner, FieldInfo field)
    {
        object? sample = Sample(field.FieldType);
        // Without a sample, only the name tells two fields of one type apart.
        if (sample is null && !IsNamedAfter(field, property) && All(owner).Count(IsAlike) > 1) return false;
        try
        {
            return ((object[])[Blank(owner), Filled(owner)]).All(made => ((object?[])[null, sample]).All(value =>
            {
                field.SetValue(made, value);
                object? held = field.GetValue(made);
                return RuntimeHelpers.Equals(property.GetValue(made), held);
            }));
        }
        catch (TargetInvocationException)
        {
            // A getter that fails on a made-up object does more than return a field.
            return false;
        }

        bool IsAlike(FieldInfo other) => other.FieldType == field.FieldType;
    }

    /// <summary>A value that differs from the type's default; null if none can be made up.</summary>
    private static object? Sample(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum) return Enum.ToObject(type, 1);
        if (type == typeof(string)) return "sample";
        if (Type.GetTypeCode(type) is >= TypeCode.Boolean and <= TypeCode.Decimal)
            return Convert.ChangeType(77, type, CultureInfo.InvariantCulture);
        if (type.IsPrimitive || type.IsPointer || type.IsFunctionPointer || type.IsAssignableTo(typeof(Delegate)))
            return null;
        // A struct such as Memory<T> trusts its reference without a check, so a made-up one could crash the process.
        if (type.IsValueType)
            return IsOfDotNet(type) && All(type).Any(field => !field.FieldType.IsValueType) ? null : Filled(type);
        if (type.IsArray) return Array.CreateInstanceFromArrayType(type, new int[type.GetArrayRank()]);
        if (!type.IsAbstract) return Blank(type);
        JsonTypeInfo contract = JsonContracts.Describe(type);
        if (contract.PolymorphismOptions?.DerivedTypes is [var first, ..]) return Sample(first.DerivedType);
        return type.IsAssignableTo(typeof(IEnumerable)) && contract.Kind != JsonTypeInfoKind.None
            ? JsonCollection.ReadEmpty(contract)
            : null;
    }

    /// <summary>An object that no constructor has run for.</summary>
    [SuppressMessage("Usage", "CA1816", Justification = "The object owns nothing that a finalizer could release.")]
    private static object Blank(Type type)
    {
        object made = RuntimeHelpers.GetUninitializedObject(type);
        GC.SuppressFinalize(made);
        return made;
    }

    /// <summary>An object whose values and texts are not empty. A class's other references stay null, so that its
    /// getters call into few made-up objects.</summary>
    private static object Filled(Type type)
    {
        object made = Blank(type);
        foreach (FieldInfo field in All(type))
        {
            if (field.FieldType.IsValueType || field.FieldType == typeof(string) || type.IsValueType)
                field.SetValue(made, Sample(field.FieldType));
        }
        return made;
    }
}
