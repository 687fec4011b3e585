using System.Text.Json;

namespace Orleans.Raft.Common;

/// <summary>
/// Thrown when a security setting, or the file that it names, cannot be used. The message never contains a secret.
/// </summary>
internal sealed class SecuritySettingException(string key, string problem)
    : OrleansException($"OrleansRaft:{key} {problem}.")
{
    /// <summary>
    /// Returns the error message. If the setting's command-line option is among <paramref name="options"/>, the message
    /// names that option too, as in <c>OrleansRaft:TlsCa (--tls-ca)</c>.
    /// </summary>
    public string DescribeWith(IEnumerable<string> options) =>
        options.Contains(OptionOf(key)) ? $"OrleansRaft:{key} ({OptionOf(key)}) {problem}." : Message;

    public static string OptionOf(string key) => $"--{JsonNamingPolicy.KebabCaseLower.ConvertName(key)}";
}
