using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Finds out where a getter's value comes from. It reads the getter's code, and that of the application's methods and
/// lambdas that it calls.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection)]
internal sealed class JsonGetterCode
{
    private const byte TwoBytePrefix = 0xFE;

    /// <summary>A getter that calls more methods than this may depend on anything.</summary>
    private const int MaxMethods = 100;

    private static readonly Dictionary<short, OpCode> s_codes = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    private readonly Type _owner;
    private readonly HashSet<MethodBase> _visited = [];
    private readonly List<FieldInfo> _read = [];
    private readonly List<FieldInfo> _stored = [];

    public JsonGetterCode(Type owner, MemberInfo member)
    {
        _owner = owner;
        try
        {
            if (member is PropertyInfo { GetMethod: { } getter }) Visit(OverrideOf(getter));
        }
        catch (Exception failure) when (failure is IOException or TypeLoadException or MissingMemberException)
        {
            // The code names something that is not deployed. That must not keep a value from being read.
            DependsOnEnvironment = true;
        }
    }

    /// <summary>Whether the value may depend on something outside the object, such as the time or a setting.</summary>
    public bool DependsOnEnvironment { get; private set; }

    /// <summary>The owner's fields that the value comes from. A field that it fills from the others is only a cache.
    /// </summary>
    public List<FieldInfo> FindSources()
    {
        List<FieldInfo> read = [.. JsonFields.All(_owner).Where(own => _read.Exists(own.HasSameMetadataDefinitionAs))];
        return read.FindAll(own => !_stored.Exists(own.HasSameMetadataDefinitionAs)) is [_, ..] inputs ? inputs : read;
    }

    private static bool IsGenerated(Type? type) => type?.IsDefined(typeof(CompilerGeneratedAttribute), false) == true;

    /// <summary>The size of an instruction's operand, by ECMA-335, partition III.</summary>
    private static int SizeOf(OperandType operand, ReadOnlySpan<byte> rest) => operand switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(rest)),
        _ => 4,
    };

    private void Visit(MethodBase method)
    {
        // A generic method can call itself with ever new type arguments.
        if (_visited.Any(method.HasSameMetadataDefinitionAs)) return;
        DependsOnEnvironment |= _visited.Count == MaxMethods;
        if (_visited.Count == MaxMethods) return;
        _visited.Add(method);
        Type[] typeArguments = method.DeclaringType!.GenericTypeArguments;
        Type[]? methodArguments = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (ReadOnlySpan<byte> rest = method.GetMethodBody()?.GetILAsByteArray(); !rest.IsEmpty;)
        {
            OpCode code = s_codes[rest[0] == TwoBytePrefix ? BinaryPrimitives.ReadInt16BigEndian(rest) : rest[0]];
            rest = rest[code.Size..];
            if (code.OperandType is OperandType.InlineField or OperandType.InlineMethod)
            {
                int token = BinaryPrimitives.ReadInt32LittleEndian(rest);
                MemberInfo? used = method.Module.ResolveMember(token, typeArguments, methodArguments);
                if (used is FieldInfo field) Record(code, field);
                else if (used is MethodBase called) Follow(called);
            }
            rest = rest[SizeOf(code.OperandType, rest)..];
        }
    }

    private void Record(OpCode code, FieldInfo field)
    {
        if (!field.IsStatic) (code == OpCodes.Stfld ? _stored : _read).Add(field);
        else if (!IsGenerated(field.DeclaringType) && !JsonFields.IsOfDotNet(field.DeclaringType!))
            DependsOnEnvironment = true;
    }

    private void Follow(MethodBase called)
    {
        Type home = called.DeclaringType!;
        if (IsGenerated(home) && called.IsConstructor)
        {
            // The code of an iterator or a closure is in a class of its own.
            foreach (MethodInfo method in home.GetMethods(JsonFields.Declared)) Visit(method);
        }
        else if (!JsonFields.IsOfDotNet(home))
        {
            MethodBase target = OverrideOf(called);
            DependsOnEnvironment |= target.IsAbstract;
            Visit(target);
        }
        // Every iterator asks for its thread.
        else if (called is MethodInfo { Name: not "get_CurrentManagedThreadId", ReturnType: var result }
            && called.GetParameters().Length == 0)
        {
            // Such as DateTime.UtcNow, Random.Shared, and the time of a clock that is a member.
            DependsOnEnvironment |= called.IsStatic
                ? (result.IsValueType && !home.IsGenericType) || result == typeof(Random)
                : called.IsVirtual && (result == typeof(DateTime) || result == typeof(DateTimeOffset));
        }
    }

    /// <summary>The method that the owner runs for a virtual one.</summary>
    private MethodBase OverrideOf(MethodBase called) => called is MethodInfo { IsVirtual: true } method
        ? JsonFields.Lineage(_owner).SelectMany(type => type.GetMethods(JsonFields.Declared)).FirstOrDefault(
            own => own.GetBaseDefinition().HasSameMetadataDefinitionAs(method.GetBaseDefinition())) ?? called
        : called;
}
