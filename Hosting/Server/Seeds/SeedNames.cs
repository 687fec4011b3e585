using System.Security.Cryptography;

namespace Orleans.Raft.Server;

/// <summary>
/// A seed's node is named after its silo, with a random suffix: <c>host-a~3f9c01d2</c>. The name is stored as the name
/// of the node's folder. A seed that has lost its folder therefore becomes a new node, and cannot vote a second time
/// under its old identity.
/// </summary>
internal static class SeedNames
{
    /// <summary>Returns the name of the node in a directory, or a new name. If the silo was renamed and its old folder
    /// is empty, that folder is removed.</summary>
    public static string Choose(string directory, string silo)
    {
        if (Find(directory) is { } node)
        {
            string folder = Path.Combine(directory, node);
            if (SiloOf(node) == silo || Directory.EnumerateFileSystemEntries(folder).Any()) return node;
            Directory.Delete(folder);
        }
        return $"{silo}~{RandomNumberGenerator.GetHexString(8, lowercase: true)}";
    }

    public static string SiloOf(string node) => node.LastIndexOf('~') is >= 0 and int end ? node[..end] : node;

    /// <summary>The node whose folder is in a directory; null if there is none.</summary>
    /// <exception cref="IOException">There are several.</exception>
    public static string? Find(string directory) =>
        (Directory.Exists(directory) ? Directory.GetDirectories(directory, "*~*") : []) switch
        {
            [] => null,
            [string folder] => Path.GetFileName(folder),
            _ => throw new IOException($"{directory} holds the folders of several seeds. Give each silo its own data "
                + "directory."),
        };
}
