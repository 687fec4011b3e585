using System.Security.Cryptography;
using System.Text;

namespace Orleans.Raft.AspireHosting;

/// <summary>
/// The secret of a service's silos, and the token of its clients. Both are files beside the data, whose keys of logins
/// the secret encrypts. Resources get only the paths, because Aspire's dashboard shows their settings.
/// </summary>
internal sealed class ClusterCredentials
{
    private readonly string _secretFile;
    private readonly string _tokenFile;

    /// <summary>Makes the files that the folder lacks.</summary>
    public ClusterCredentials(string folder)
    {
        Directory.CreateDirectory(folder);
        CreateOnce(Path.Combine(folder, ".gitignore"), "*");
        CreateOnce(_secretFile = Path.Combine(folder, "cluster.secret"), MakeText());
        // With this prefix, a token gives a client TLS by itself.
        CreateOnce(_tokenFile = Path.Combine(folder, "client.token"), $"ort1_{MakeText()}");
    }

    /// <summary>Leaves alone what the developer has set.</summary>
    public void AddToSilo(Dictionary<string, object> settings)
    {
        if (Has(settings, "TlsCa")) return;
        if (!Has(settings, "Secret")) settings["OrleansRaftSecretFile"] = _secretFile;
        if (!Has(settings, "DataToken")) settings["OrleansRaft__DataTokenFile"] = _tokenFile;
    }

    /// <inheritdoc cref="AddToSilo"/>
    public void AddToClient(Dictionary<string, object> settings)
    {
        if (!Has(settings, "TlsCa") && !Has(settings, "Secret") && !Has(settings, "Token"))
            settings["OrleansRaft__TokenFile"] = _tokenFile;
    }

    /// <summary>Finds a setting or its file, in any spelling.</summary>
    private static bool Has(Dictionary<string, object> settings, string name) => settings.Keys.Any(key =>
        key.Replace("__", "").Replace(":", "").StartsWith($"OrleansRaft{name}", StringComparison.OrdinalIgnoreCase));

    private static string MakeText() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    /// <summary>The file appears whole or not at all, and only its owner can read it.</summary>
    private static void CreateOnce(string path, string text)
    {
        if (File.Exists(path)) return;
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        string draft = $"{path}.new";
        using (var file = new FileStream(draft, options)) file.Write(Encoding.ASCII.GetBytes($"{text}\n"));
        File.Move(draft, path);
    }
}
