using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Keeps the port to the connections of Orleans 11 within a few files.</summary>
public sealed partial class ConnectionTieTests
{
    [Fact]
    public void Only_the_listed_files_name_the_connection_middleware_and_the_TLS_package_of_Orleans()
    {
        string[] listed =
        [
            "Grains.Interfaces/Security/PlainClientConnections.cs",
            "Grains/Security/OwnAccountConnections.cs",
            "Hosting/Common/Connections/ClientConnections.cs",
            "Hosting/Common/Connections/MiddlewarePipeline.cs",
            "Hosting/Common/Security/AccountCheck.cs",
            "Hosting/Server/Security/GatewayListener.cs",
            "Hosting/Server/Security/GatewaySocket.cs",
            "Hosting/Server/Security/SiloConnections.cs",
        ];
        IEnumerable<string> users = Repository.ProjectFolders().SelectMany(Repository.Sources)
            .Where(file => RemovedInOrleans11().IsMatch(File.ReadAllText(file)))
            .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'));
        Assert.Equal(listed, users.Order(StringComparer.Ordinal));
    }

    // The features of a web server's own connections are no tie to Orleans.
    [GeneratedRegex(@"AspNetCore\.Connections(?!\.Features)|Orleans\.(Connections|Networking)"
        + "|(Silo|Client|Socket)ConnectionOptions")]
    private static partial Regex RemovedInOrleans11();
}
