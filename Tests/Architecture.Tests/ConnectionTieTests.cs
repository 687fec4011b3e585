using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Keeps the port to the connections of Orleans 11 within one folder.</summary>
public sealed partial class ConnectionTieTests
{
    [Fact]
    public void Only_one_folder_names_the_connection_middleware_and_the_TLS_package_of_Orleans()
    {
        string[] users = [.. Repository.ProjectFolders().SelectMany(Repository.Sources)
            .Where(file => RemovedInOrleans11().IsMatch(File.ReadAllText(file)))];
        Assert.NotEmpty(users);
        string folder = Path.GetFullPath(Repository.PathOf("Hosting/Common/Connections"));
        Assert.All(users, file => Assert.StartsWith(folder, Path.GetFullPath(file)));
    }

    // The features of a web server's own connections are no tie to Orleans.
    [GeneratedRegex(@"AspNetCore\.Connections(?!\.Features)|Orleans\.(Connections|Networking)"
        + "|(Silo|Client|Socket)ConnectionOptions")]
    private static partial Regex RemovedInOrleans11();
}
