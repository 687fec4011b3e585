using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Finds a class that has moved, and tells a class that no longer exists from one that Orleans does not
/// allow.</summary>
internal sealed class MissingClassBinder(ISerializationBinder inner, MovedClasses classes) : ISerializationBinder
{
    public Type BindToType(string? assemblyName, string typeName)
    {
        try
        {
            return inner.BindToType(assemblyName, typeName);
        }
        catch (Exception failure) when (failure is JsonException or TypeLoadException or IOException)
        {
            string name = string.IsNullOrEmpty(assemblyName) ? typeName : $"{typeName}, {assemblyName}";
            string present = classes.PresentNameOf(name);
            if (classes.FindUnmoved(present) is null) throw new MissingClassException(name);
            if (present == name) throw;
            // The inner binder still decides whether the type is allowed.
            return TypeName.Bind(present, inner);
        }
    }

    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName) =>
        inner.BindToName(serializedType, out assemblyName, out typeName);
}

/// <summary>A stored state names a class that this program does not have.</summary>
internal sealed class MissingClassException(string name) : Exception(
    $"It was stored with the type '{name}', which this program does not have. If a class was renamed or has moved to "
    + "another namespace, give it [GenerateSerializer] and its old full name as [Alias(\"Old.Namespace.Name\")]. "
    + "The stored state is unchanged.");
