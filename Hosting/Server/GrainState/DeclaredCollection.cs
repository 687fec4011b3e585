using System.Reflection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>A collection that a grain class has. Its types may have type parameters.</summary>
internal sealed record DeclaredCollection(string Name, string Storage, Type Key, Type Value)
{
    public static IEnumerable<DeclaredCollection> AllOf(Type grain) =>
        ParametersOf(grain).Select(Of).OfType<DeclaredCollection>().Distinct();

    /// <returns>Null unless the parameter has both the attribute and the interface.</returns>
    public static DeclaredCollection? Of(ParameterInfo parameter) =>
        IsDictionary(parameter.ParameterType) && parameter.ParameterType.GenericTypeArguments is [var key, var value]
        && parameter.GetCustomAttribute<PersistentDictionaryAttribute>() is { } attribute
            ? new(attribute.Name, attribute.StorageName, key, value)
            : null;

    /// <returns>Null if the class has no collection, or may have those that it declares.</returns>
    public static string? FindProblem(Type grain) => grain.GetConstructors()
        .SelectMany(constructor => constructor.GetParameters().Select(one => FindProblem(one, constructor)))
        .FirstOrDefault(problem => problem is not null);

    private static string? FindProblem(ParameterInfo parameter, ConstructorInfo constructor)
    {
        if (Of(parameter) is not { } own)
        {
            return parameter.IsDefined(typeof(PersistentDictionaryAttribute)) || IsDictionary(parameter.ParameterType)
                ? $"its parameter '{parameter.Name}' needs both [PersistentDictionary] and IPersistentDictionary"
                : null;
        }
        if (string.IsNullOrWhiteSpace(own.Name) || string.IsNullOrWhiteSpace(own.Storage))
            return $"the collection or the storage of its parameter '{parameter.Name}' has no name";
        if (constructor.GetParameters().Count(other => Of(other)?.Name == own.Name) > 1)
            return $"it has two collections with the name '{own.Name}'";
        return own.Key.ContainsGenericParameters || EntryKeyType.IsAllowed(own.Key)
            ? null
            : $"the keys of '{own.Name}' are of the type {own.Key}. {EntryKeyType.Allowed}";
    }

    private static IEnumerable<ParameterInfo> ParametersOf(Type grain) =>
        grain.GetConstructors().SelectMany(constructor => constructor.GetParameters());

    private static bool IsDictionary(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(IPersistentDictionary<,>);

    /// <summary>Refuses the start of a silo whose grains could not get their collections.</summary>
    public sealed class Validator(IOptions<GrainTypeOptions> grains) : IConfigurationValidator
    {
        public void ValidateConfiguration()
        {
            string[] problems =
            [
                .. from grain in grains.Value.Classes
                   let problem = FindProblem(grain)
                   where problem is not null
                   select $"{grain} cannot be activated, because {problem}.",
            ];
            if (problems.Length > 0) throw new OrleansConfigurationException(string.Join(' ', problems));
        }
    }
}
