using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace Orleans.Raft.States;

/// <summary>Finds the fields that hot reloads add to a module, while the caches of reflection still lack them. Such a
/// field gets the next row of the module's table of fields.</summary>
/// <param name="knownRows">How many rows are not new.</param>
internal sealed class AddedFields(Module module, int knownRows)
{
    private int _knownRows = knownRows;

    /// <summary>Null for an assembly that was emitted at run time, which cannot be reloaded.</summary>
    public static unsafe AddedFields? Of(Module module) =>
        module.Assembly.TryGetRawMetadata(out byte* metadata, out int length)
            ? new(module, new MetadataReader(metadata, length).FieldDefinitions.Count)
            : null;

    /// <summary>The fields that no earlier call has returned.</summary>
    public List<FieldInfo> TakeNew()
    {
        List<FieldInfo> added = [];
        for (; Find(_knownRows + 1) is { } field; _knownRows++) added.Add(field);
        return added;
    }

    private FieldInfo? Find(int row)
    {
        try
        {
            return module.ResolveField(MetadataTokens.GetToken(MetadataTokens.FieldDefinitionHandle(row)));
        }
        catch (ArgumentOutOfRangeException)
        {
            // Reflection has no other way to say that a row does not exist.
            return null;
        }
    }
}
