namespace Orleans.Raft.Shell;

/// <summary>Names the person who runs a shell, for the audit log.</summary>
internal static class ShellUser
{
    private const string Unnamed = "an unnamed account";

    public static string Describe(Func<string> readAccount, string machine)
    {
        string account;
        try
        {
            // A container often runs with a user id that its /etc/passwd does not list. The name is then empty.
            account = readAccount() is { Length: > 0 } name ? name : Unnamed;
        }
        // If it has no such file at all, .NET throws.
        catch (IOException)
        {
            account = Unnamed;
        }
        return $"{account} on {machine}";
    }
}
