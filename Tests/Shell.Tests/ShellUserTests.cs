namespace Orleans.Raft.Shell.Tests;

public sealed class ShellUserTests
{
    [Fact]
    public void A_user_is_an_account_on_a_machine() =>
        Assert.Equal("ann on laptop", ShellUser.Describe(() => "ann", "laptop"));

    [Fact]
    public void A_user_id_without_a_name_is_described() =>
        Assert.Equal("an unnamed account on pod", ShellUser.Describe(() => "", "pod"));

    [Fact]
    public void A_container_without_a_list_of_users_still_has_a_user() => Assert.Equal("an unnamed account on pod",
        ShellUser.Describe(() => throw new IOException("No such file or directory"), "pod"));
}
