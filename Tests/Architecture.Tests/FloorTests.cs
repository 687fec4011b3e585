namespace Orleans.Raft.Architecture.Tests;

/// <summary>Checks the order of folders. A file may use only its own folder and lower ones.</summary>
public sealed class FloorTests
{
    /// <summary>The folders of the store's two projects, the lowest first.</summary>
    private static readonly Dictionary<string, string[]> Store = new()
    {
        ["Store/KeyValue"] =
        [
            "Runtime", "Bytes", "Groups", "Api", "Administration", "Commands", "Requests", "Formation",
            .. Floor("Client", "Routing", "Calls", "Views", "Maintenance", "Shipping"),
        ],
        ["Store/Node"] =
        [
            .. Floor("StateMachine", "Data", "State"),
            .. Floor("Replica", "Engine", "Checkpoints", "Transport", "Liveness", "Replication"),
            .. Floor("Cluster", "Space", "Formation", "Placement", "Control", "Strain", "Recovery", "Nodes"),
        ],
    };

    public static TheoryData<string> Projects => [.. Repository.ProjectFolders(), .. Repository.TestProjectFolders()];

    [Theory, Trait(Tier.Name, Tier.All)]
    [MemberData(nameof(Projects))]
    public void No_two_folders_of_a_project_use_each_other(string project)
    {
        FolderUses uses = FolderUses.Of(project);
        string[] found = [.. UsesInCycles(uses), .. UsesInCycles(uses.OfTopFolders())];
        Assert.True(found.Length == 0, string.Join(Environment.NewLine, found.Take(10)));
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData("Store/KeyValue")]
    [InlineData("Store/Node")]
    public void A_file_of_the_store_uses_no_higher_folder(string project)
    {
        string[] order = Store[project];
        FolderUses uses = FolderUses.Of(project);
        Assert.Equal(order.Order(), uses.Folders);
        List<string> found = [];
        for (int user = 0; user < order.Length; user++)
        {
            for (int used = user + 1; used < order.Length; used++)
                found.AddRange(uses.Between(order[user], order[used])
                    .Select(what => $"{order[user]} is below {order[used]}: {what}"));
        }
        Assert.True(found.Count == 0, string.Join(Environment.NewLine, found));
    }

    private static IEnumerable<string> Floor(string floor, params string[] folders) =>
        folders.Select(folder => Path.Combine(floor, folder));

    /// <summary>Pairs of folders with the fewest uses come first, because those uses are the ones to remove.</summary>
    private static IEnumerable<string> UsesInCycles(FolderUses uses) =>
        from user in uses.Folders
        from used in uses.Folders
        let what = uses.Between(user, used)
        where what.Count > 0 && uses.Reaches(used, user)
        orderby what.Count
        select $"{user} and {used} use each other: {string.Join(", ", what)}";
}
