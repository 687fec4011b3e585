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
        if (FindMethod(level) is not { } method) return [];

        List<MemberId> found = [];
        int id = 0;
        int distance = 0;
        string? member = null;
        foreach ((OpCode code, int operand, MemberInfo? used) in MethodCode.Of(method))
        {
            bool loadsConstant = code.Name!.StartsWith("ldc.i4", StringComparison.Ordinal);
            if (loadsConstant)
            {
                distance = operand;
                member = null;
            }
            else if (code == OpCodes.Sub)
            {
                // With [OmitDefaultMemberValues], the constant is the id, and the code subtracts the one before.
                id = 0;
            }
            else if (used is MethodInfo { Name: "WriteEndBase" })
            {
                found = found.ConvertAll(one => one with { IsParameter = true });
                id = 0;
            }
            else if (used is MethodInfo { Name: "WriteField" })
            {
                id += distance;
                // Older generators read a private field through a delegate. Such a field has its id in an attribute.
                if (member is not null) found.Add(new(id, MemberIds.NameOf(member)));
            }
            else if (used is not null)
            {
                member = MemberReadBy(used, method.DeclaringType);
            }
        }
        return found;
    }

    /// <summary>Whether Orleans gives an id to a property without an attribute, and that id cannot be read.</summary>
    /// <param name="level">Has no type arguments.</param>
    public static bool AreMissing(Type level)
    {
        if (!MemberIds.IsOwn(level)) return false;
        if (level.GetCustomAttribute<GenerateSerializerAttribute>(inherit: false) is not { } mark) return false;

        IEnumerable<string> properties = level.GetFields(StateContracts.Declared)
            .Where(field => MemberIds.NameOf(field) != field.Name && !MemberIds.IsIgnored(field))
            .Select(field => MemberIds.NameOf(field));
        // Orleans derives no id in a class that has an explicit one.
        bool derivesIds = mark.GenerateFieldIds != GenerateFieldIds.None && !HasExplicitId(level);
        string[] parameters = mark.IncludePrimaryConstructorParameters ? RecordParametersOf(level) : [];
        IEnumerable<string> numbered = derivesIds ? properties : properties.Intersect(parameters);
        return numbered.Except(MemberIds.Of(level).Select(member => member.Name)).Any();
    }

    /// <summary>An application may generate the code for the classes of a library, so all assemblies are searched.
    /// </summary>
    private static MethodInfo? FindMethod(Type level) => AppDomain.CurrentDomain.GetAssemblies()
        .Where(other => other.IsDefined(typeof(TypeManifestProviderAttribute)))
        .Prepend(level.Assembly)
        .SelectMany(assembly => s_methods.GetValue(assembly, MethodsIn)[level])
        .FirstOrDefault();

    /// <summary>The name of the field or property that an instruction reads; null if it reads none.</summary>
    /// <param name="codec">The generated class, which reads private fields through accessors of its own.</param>
    private static string? MemberReadBy(MemberInfo used, Type? codec)
    {
        const string Getter = "get_";
        if (used.DeclaringType == codec) return used.GetCustomAttribute<UnsafeAccessorAttribute>()?.Name;
        if (used is FieldInfo) return used.Name;
        return used.Name.StartsWith(Getter, StringComparison.Ordinal) ? used.Name[Getter.Length..] : null;
    }

    private static bool HasExplicitId(Type level)
    {
        bool onMember = level.GetMembers(StateContracts.Declared).Any(one => one.IsDefined(typeof(IdAttribute)));
        return onMember || level.GetConstructors(StateContracts.Declared)
            .SelectMany(constructor => constructor.GetParameters())
            .Any(parameter => parameter.IsDefined(typeof(IdAttribute)));
    }

    /// <summary>The compiler gives a record a method <c>Deconstruct</c> with the parameters of its declaration.
    /// </summary>
    private static string[] RecordParametersOf(Type level)
    {
        MethodInfo? deconstruct = Array.Find(level.GetMethods(StateContracts.Declared),
            method => method.Name == "Deconstruct" && method.IsDefined(typeof(CompilerGeneratedAttribute)));
        return Array.ConvertAll(deconstruct?.GetParameters() ?? [], parameter => parameter.Name!);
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
