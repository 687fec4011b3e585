using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.States;

/// <summary>Reads the ids of a class from the method <c>Serialize</c> that Orleans has generated for it.</summary>
/// <remarks>That calls <c>WriteField(ref writer, DISTANCE, MEMBER)</c> for each member, with the distance from the id
/// before. A constructor's parameters come first, and end with <c>WriteEndBase</c>.</remarks>
internal static class GeneratedIds
{
    private static readonly ConditionalWeakTable<Assembly, ILookup<Type, MethodInfo>> s_methods = [];

    /// <param name="level">Has no type arguments.</param>
    public static List<MemberId> Of(Type level)
    {
        // An application may generate the code for the classes of a library.
        MethodInfo? method = AppDomain.CurrentDomain.GetAssemblies()
            .Where(other => other.IsDefined(typeof(TypeManifestProviderAttribute))).Prepend(level.Assembly)
            .SelectMany(assembly => s_methods.GetValue(assembly, MethodsIn)[level]).FirstOrDefault();
        (List<MemberId> found, int id, int constant, string? name) = ([], 0, 0, null);
        foreach ((OpCode code, int operand, MemberInfo? used) in MethodCode.Of(method))
        {
            if (code.Name!.StartsWith("ldc.i4", StringComparison.Ordinal)) (constant, name) = (operand, null);
            // With [OmitDefaultMemberValues], the constant is the id, and the code subtracts the one before.
            if (code == OpCodes.Sub) id = 0;
            if (used is null) continue;
            if (used is MethodInfo { Name: "WriteEndBase" })
                (found, id) = (found.ConvertAll(one => one with { IsParameter = true }), 0);
            else if (used is MethodInfo { Name: "WriteField" }) found.Add(new(id += constant, name ?? ""));
            else if (used.DeclaringType != method!.DeclaringType) name = NameOf(used);
            else name = used.GetCustomAttribute<UnsafeAccessorAttribute>()?.Name;
        }
        // Older generators read a private field through a delegate. Such a field has its id in an attribute.
        return [.. found.Select(one => one with { Name = MemberIds.NameOf(one.Name) }).Where(one => one.Name != "")];

        static string? NameOf(MemberInfo used) =>
            used is FieldInfo ? used.Name : used.Name.StartsWith("get_", StringComparison.Ordinal) ? used.Name[4..]
                : null;
    }

    /// <summary>Whether Orleans gives an id to a property without an attribute, and that id cannot be read.</summary>
    /// <param name="level">Has no type arguments.</param>
    public static bool AreMissing(Type level)
    {
        if (!MemberIds.IsOwn(level)
            || level.GetCustomAttribute<GenerateSerializerAttribute>(inherit: false) is not { } mark) return false;
        ParameterInfo[] parameters = !mark.IncludePrimaryConstructorParameters ? []
            : Array.Find(level.GetMethods(StateContracts.Declared), method => method.Name == "Deconstruct"
                && method.IsDefined(typeof(CompilerGeneratedAttribute)))?.GetParameters() ?? [];
        // Orleans derives no id in a class that has an explicit one.
        bool derivesIds = mark.GenerateFieldIds != GenerateFieldIds.None
            && !level.GetMembers(StateContracts.Declared).Any(member => member.IsDefined(typeof(IdAttribute))
                || (member as ConstructorInfo)?.GetParameters().Any(one => one.IsDefined(typeof(IdAttribute))) == true);
        return level.GetFields(StateContracts.Declared).Any(field =>
            MemberIds.NameOf(field) is var name && name != field.Name && !MemberIds.IsIgnored(field)
            && (derivesIds || parameters.Any(one => one.Name == name))
            && !MemberIds.Of(level).Any(one => one.Name == name));
    }

    private static ILookup<Type, MethodInfo> MethodsIn(Assembly assembly)
    {
        Type?[] types = [];
        if (ApplicationCode.FailureOf(() => types = assembly.GetTypes()) is ReflectionTypeLoadException partly)
            types = partly.Types;
        return (from type in types
                where type?.Namespace?.StartsWith("OrleansCodeGen", StringComparison.Ordinal) == true
                let method = type.GetMethod("Serialize", StateContracts.Declared)
                let value = ApplicationCode.ResultOf(() => method?.GetParameters()[^1].ParameterType)
                where value is not null
                select (Class: MemberIds.DefinitionOf(value.GetElementType() ?? value), Method: method))
            .ToLookup(one => one.Class, one => one.Method);
    }
}
