using System.Text.Json;

namespace Orleans.Raft.Seeds;

/// <summary>A security setting, or the file that it names, cannot be used. The message never holds a secret.</summary>
internal sealed class SecuritySettingException(string key, string problem)
    : OrleansException($"OrleansRaft:{key} {problem}.")
{
    /// <summary>The message for a program that also takes the setting on its command line.</summary>
    public string DescribeWith(IEnumerable<string> options) =>
        options.Contains(OptionOf(key)) ? $"OrleansRaft:{key} ({OptionOf(key)}) {problem}." : Message;

    public static string OptionOf(string key) => $"--{JsonNamingPolicy.KebabCaseLower.ConvertName(key)}";
}
