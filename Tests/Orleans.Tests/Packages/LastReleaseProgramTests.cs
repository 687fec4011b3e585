using System.Formats.Tar;
using System.Xml.Linq;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Builds the programs that the last release shows, as git's history has them, with this build's packages.
/// </summary>
/// <remarks>A program may be changed here only by a step that the changelog asks of users. None needs one.</remarks>
[Collection(DockerTests.Publishing)]
[Trait(Tier.Name, Tier.Thorough)]
public sealed class LastReleaseProgramTests : IAsyncLifetime
{
    private readonly PackageFeed _feed = new();

    private string Release => Path.Combine(_feed.Folder, "release");

    public async Task InitializeAsync()
    {
        string repository = ProgramFiles.Repository!;
        string commit = File.ReadLines(Path.Combine(repository, "Tests", "releases")).Last().Split(' ')[1];
        await _feed.RunAsync("git", "-C", repository, "archive", "-o", $"{Release}.tar", commit);
        Directory.CreateDirectory(Release);
        await TarFile.ExtractToDirectoryAsync($"{Release}.tar", Release, overwriteFiles: false);
        await _feed.PackAsync();
    }

    public Task DisposeAsync() => _feed.DisposeAsync();

    [Fact]
    public async Task The_manual_the_samples_and_the_template_of_the_last_release_compile()
    {
        string[] template = CreateFromTemplate();
        // Demo only starts other programs, and Template only packs its content.
        string[] samples = [.. Projects(Path.Combine(Release, "samples"))
            .Where(file => Path.GetFileNameWithoutExtension(file) is not ("Demo" or "Template"))];
        foreach (string sample in samples) ReferToPackages(sample);
        Assert.NotEmpty(template);
        Assert.NotEmpty(samples);

        await _feed.BuildProjectsAsync([ManualExamples.WriteProject(Release, _feed.Version), .. samples, .. template]);
    }

    private static string[] Projects(string folder) =>
        Directory.GetFiles(folder, "*.csproj", SearchOption.AllDirectories);

    /// <summary>Moves the template's content away from the repository's build settings, and returns its projects.
    /// </summary>
    private string[] CreateFromTemplate()
    {
        string folder = Path.Combine(_feed.Folder, "template");
        Directory.Move(Path.Combine(Release, "samples", "Template", "content"), folder);
        string[] projects = Projects(folder);
        foreach (string file in projects)
        {
            string text = File.ReadAllText(file);
            File.WriteAllText(file, text.Replace("RAFT_VERSION", _feed.Version, StringComparison.Ordinal));
        }
        return projects;
    }

    /// <summary>Does what the samples' project files say for a use outside the repository.</summary>
    private void ReferToPackages(string sample)
    {
        var project = XDocument.Load(sample);
        foreach (XElement reference in project.Descendants("ProjectReference").ToArray())
        {
            string path = Path.GetFullPath(reference.Attribute("Include")!.Value, Path.GetDirectoryName(sample)!);
            if (path.StartsWith(Path.Combine(Release, "samples"), StringComparison.Ordinal)) continue;
            string library = Path.GetFileNameWithoutExtension(path).Replace(".Library", "", StringComparison.Ordinal);
            string package = library == "Aspire" ? "Orleans.Raft.Aspire.Hosting" : $"Orleans.Raft.{library}";
            reference.ReplaceWith(new XElement("PackageReference",
                new XAttribute("Include", package), new XAttribute("VersionOverride", _feed.Version)));
        }
        project.Save(sample);
    }
}
