using System.Reflection;
using System.Reflection.Emit;

namespace Orleans.Raft.States;

/// <summary>Reads the instructions of a method.</summary>
internal static class MethodCode
{
    private static readonly Dictionary<short, OpCode> s_codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <returns>Each instruction with its integer constant, or the field or method that it uses.</returns>
    public static IEnumerable<(OpCode Code, int Operand, MemberInfo? Used)> Of(MethodInfo? method)
    {
        byte[] il = method?.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (int at = 0, size; at < il.Length; at += size)
        {
            OpCode code = s_codes[il[at] == 0xFE ? (short)(0xFE00 | il[at + 1]) : il[at]];
            at += code.Size;
            size = code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(il, at)),
                _ => 4,
            };
            int operand = size == 4 ? BitConverter.ToInt32(il, at)
                : size == 1 ? (sbyte)il[at]
                : code.Value - OpCodes.Ldc_I4_0.Value;
            yield return (code, operand, code.OperandType is OperandType.InlineField or OperandType.InlineMethod
                ? method!.Module.ResolveMember(
                    operand, method.DeclaringType!.GetGenericArguments(), method.GetGenericArguments())
                : null);
        }
    }

    /// <summary>Whether a method uses a field, itself or through other code of the field's class.</summary>
    public static bool Uses(MethodInfo? method, FieldInfo field, HashSet<(Module, int)> seen) =>
        method is not null && seen.Add((method.Module, method.MetadataToken)) && Of(method).Any(one =>
            one.Used is MethodInfo { DeclaringType: { } owner } called
                ? (owner.IsAssignableTo(field.DeclaringType) || owner.DeclaringType == field.DeclaringType)
                    && Uses(called, field, seen)
                : one.Used?.HasSameMetadataDefinitionAs(field) == true);

    /// <summary>The field that a getter returns; null if the getter does anything else.</summary>
    /// <remarks>A debug build passes the value through a local variable.</remarks>
    public static FieldInfo? FieldReturnedBy(MethodInfo? getter) =>
        Of(getter).Where(one => one.Code.Name is not ("nop" or "stloc.0" or "br.s" or "ldloc.0")).ToArray()
            is [{ Code.Name: "ldarg.0" }, { Code.Name: "ldfld", Used: FieldInfo field }, { Code.Name: "ret" }]
            ? field
            : null;
}
