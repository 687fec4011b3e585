using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Orleans.Raft.KeyValue;

/// <summary>Finds the fields behind a class's members, from the code of its getters and constructors.</summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection)]
internal static class JsonFields
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // The instructions of ECMA-335, partition III.
    private const byte Nop = 0x00, LoadThis = 0x02, LoadArgument = 0x0E, LoadField = 0x7B, StoreField = 0x7D;
    private const byte LoadLocal = 0x06, StoreLocal = 0x0A, Branch = 0x2B, Return = 0x2A;

    /// <summary>A type and its base classes.</summary>
    public static IEnumerable<Type> Lineage(Type type)
    {
        for (Type? at = type; at is not null; at = at.BaseType) yield return at;
    }

    public static IEnumerable<FieldInfo> All(Type type) => Lineage(type).SelectMany(at => at.GetFields(Declared));

    public static bool IsOfDotNet(Type type) =>
        type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal));

    /// <summary>The field itself, or the field that a property's getter only returns; otherwise null.</summary>
    public static FieldInfo? Behind(MemberInfo member)
    {
        if (member is not PropertyInfo { GetMethod: { } getter }) return member as FieldInfo;
        return CodeOf(getter) switch
        {
            [LoadThis, LoadField, _, _, _, _, Return] code => FieldAt(getter, code.AsSpan(2)),
            // A getter with braces, in a debug build.
            [Nop, LoadThis, LoadField, _, _, _, _, StoreLocal, Branch, 0, LoadLocal, Return] code =>
                FieldAt(getter, code.AsSpan(3)),
            _ => null,
        };
    }

    /// <summary>Whether a constructor stores one of its parameters in a field, unchanged.</summary>
    public static bool Stores(ConstructorInfo constructor, int position, FieldInfo field)
    {
        byte[] store = position < 3
            ? [LoadThis, (byte)(LoadThis + 1 + position), StoreField]
            : [LoadThis, LoadArgument, (byte)(1 + position), StoreField];
        ReadOnlySpan<byte> code = CodeOf(constructor);
        int at = code.IndexOf(store);
        return at >= 0 && code.Length >= at + store.Length + sizeof(int)
            && FieldAt(constructor, code[(at + store.Length)..])?.HasSameMetadataDefinitionAs(field) == true;
    }

    private static byte[] CodeOf(MethodBase method) => method.GetMethodBody()?.GetILAsByteArray() ?? [];

    private static FieldInfo? FieldAt(MethodBase method, ReadOnlySpan<byte> token)
    {
        Type owner = method.DeclaringType!;
        try
        {
            FieldInfo found = method.Module.ResolveField(
                BinaryPrimitives.ReadInt32LittleEndian(token), owner.GenericTypeArguments, null)!;
            return All(owner).FirstOrDefault(found.HasSameMetadataDefinitionAs);
        }
        catch (ArgumentException)
        {
            // The bytes only looked like an instruction: they were part of an operand.
            return null;
        }
    }
}
