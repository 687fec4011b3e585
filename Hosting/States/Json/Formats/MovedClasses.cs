using System.Text.RegularExpressions;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Raft.States;

/// <summary>Finds a class whose stored name has an assembly or a name that this build no longer gives it.</summary>
/// <remarks>The class is the one with that alias, or else the only one with that full name in any assembly.</remarks>
/// <param name="inner">Finds the types whose names are unchanged.</param>
/// <param name="aliases">Also has the names that a later build has given to this build's classes.</param>
internal sealed partial class MovedClasses(TypeResolver inner, IReadOnlyDictionary<string, Type> aliases)
{
    /// <summary>Finds a type by exactly this name. Null also if its assembly does not exist.</summary>
    public Type? FindUnmoved(string name) =>
        ApplicationCode.ResultOf(() => inner.TryResolveType(name, out Type? type) ? type : null);

    public Type? Find(string name) => FindUnmoved(name) ?? FindUnmoved(PresentNameOf(name));

    /// <summary>Gives each moved class in a type's name its present name, also in the type's arguments.</summary>
    public string PresentNameOf(string name) => ClassName().Replace(name, ReplaceClass);

    /// <summary>Matches each class in a type's name, also in its type arguments.</summary>
    [GeneratedRegex(@"(?<=^|\[)(?<class>[^\[\],]+)(?:(?<array>(?:\[,*\])*), ?(?<assembly>[^\[\]]+))?")]
    private static partial Regex ClassName();

    private Type? FindInAnyAssembly(string fullName)
    {
        Type[] found = [.. AppDomain.CurrentDomain.GetAssemblies()
            .Select(assembly => ApplicationCode.ResultOf(() => assembly.GetType(fullName)))
            .OfType<Type>().Where(MemberIds.IsOwn).Distinct()];
        // A process may have loaded several builds, of which the resolver knows this one.
        if (found.Length > 1) found = Array.FindAll(found, type => FindUnmoved(type.AssemblyQualifiedName!) == type);
        return found is [var only] ? only : null;
    }

    private string ReplaceClass(Match stored)
    {
        string name = stored.Groups["class"].Value;
        Type? type = aliases.GetValueOrDefault(name);
        if (!stored.Groups["assembly"].Success) return type?.FullName ?? stored.Value;

        type ??= FindUnmoved($"{name}, {stored.Groups["assembly"]}") ?? FindInAnyAssembly(name);
        if (type is null) return stored.Value;

        string? assembly = type.Assembly.GetName().Name;
        bool hasMoved = type.FullName != name || assembly != stored.Groups["assembly"].Value.Split(',')[0];
        return hasMoved ? $"{type.FullName}{stored.Groups["array"]}, {assembly}" : stored.Value;
    }
}

/// <summary>Lets Orleans' binary format find a class in another assembly too, because it stores the assembly's name
/// for each event and each object of a subclass. Orleans still decides which classes are allowed.</summary>
internal sealed class MovedClassResolver(TypeResolver inner) : TypeResolver
{
    private readonly MovedClasses _moved = new(inner, new Dictionary<string, Type>());

    public override Type ResolveType(string name) =>
        TryResolveType(name, out Type type) ? type : inner.ResolveType(name);

    public override bool TryResolveType(string name, out Type type)
    {
        type = _moved.Find(name)!;
        return type is not null;
    }
}
