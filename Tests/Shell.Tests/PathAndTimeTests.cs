using System.Text;

namespace Orleans.Raft.Shell.Tests;

public sealed class PathAndTimeTests
{
    [Theory]
    [InlineData(@"backups .\backups")]
    [InlineData(@"restore \\server\share\ C:\b --key-file=.\key")]
    [InlineData(@"backup C:\data\new --since C:\old")]
    [InlineData(@"import .\rows")]
    [InlineData(@"export ..\out")]
    [InlineData(@"put k --file .\value")]
    [InlineData(@"state restore t k --from=D:\")]
    public void A_path_keeps_its_backslashes_in_a_line_and_as_an_argument(string line)
    {
        foreach (List<Word> words in new[] { Split(line), CommandWords.OfArguments(line.Split(' '), TextWriter.Null) })
        {
            Assert.Equal(line.Split(' ').Select(word => (word, word.StartsWith('-'))),
                words.Select(word => (word.ToText("a word"), word.IsOption)));
        }
    }

    [Theory]
    [InlineData(@"put .\key v")]
    [InlineData(@"put k -- --file=.\value")]
    [InlineData(@"restore file --prefix a\q")]
    [InlineData(@"state query index --from a\q")]
    public void A_bad_escape_outside_a_path_is_refused(string line) =>
        Assert.Equal("Syntax", Assert.Throws<ShellException>(() => Split(line)).Code);

    [Theory]
    [InlineData(@".\nightly", true, @".\nightly")]
    [InlineData(@".\x86", true, @".\x86")]
    [InlineData(@"bin\x64", true, @"bin\x64")]
    [InlineData(@"\\nas\team", true, @"\\nas\team")]
    [InlineData(@"C:\\new\\my\x20caf\xc3\xa9", true, @"C:\new\my café")]
    [InlineData(@"a\tb\x64", false, "a\tbd")]
    public void Valid_escapes_count_unless_no_path_of_the_system_needs_them(string typed, bool isWindows, string path) =>
        Assert.Equal(path, Encoding.UTF8.GetString(
            PathText.Choose(Encoding.UTF8.GetBytes(typed), Lexer.FromArgument(typed).Bytes.ToArray(), isWindows)));

    [Theory]
    [InlineData("2040-01-02 03:04:05", "03:04:05.9999999")]
    [InlineData("2040-01-02 01:00:00.25+00", "01:00:00.2500000")]
    [InlineData("2040-01-02 10:00:00,250 +09:00", "01:00:00.2500000")]
    [InlineData("2040-01-01 21:30 -0330 NST", "01:00:00.9999999")]
    [InlineData("2040-01-02 12:00 UTC", "12:00:00.9999999")]
    [InlineData("2040-01-02T01:00:00.123456789Z", "01:00:00.1234567")]
    [InlineData("2 hours ago", "01:04:05.0000000")]
    [InlineData("10m ago", "02:54:05.0000000")]
    public void A_time_from_a_log_is_understood(string text, string utc) => Assert.Equal($"2040-01-02T{utc}Z", $"{At(text)?.UtcDateTime:o}");

    [Theory]
    [InlineData("2040-01-02 03:04:06", "lies in the future")]
    [InlineData("2040-01-01 03:04 IST", "a date and time")]
    [InlineData("2040-01-01 03:04 PM", "a date and time")]
    [InlineData("2039-02-30 03:04Z", "a date and time")]
    [InlineData("10 ago", "a date and time")]
    public void A_time_that_could_be_misread_is_refused(string text, string advice) =>
        Assert.Contains(advice, Assert.Throws<ShellException>(() => At(text)).Message);

    [Fact]
    public void Seconds_may_have_a_unit_and_keep_their_limits()
    {
        Assert.Equal(TimeSpan.FromMinutes(5), Parse("put k v --ttl 5m").Seconds("ttl", min: 1, max: 300, absent: 0));
        Assert.Throws<ShellException>(() => Parse("put k v --ttl 5m").Seconds("ttl", min: 1, max: 299, absent: 0));
    }

    private static DateTimeOffset? At(string text) => Parse($"restore place --at '{text}'").At(new StoppedTime());

    private static List<Word> Split(string line) => CommandWords.OfLine(Encoding.UTF8.GetBytes(line));

    private static CommandArguments Parse(string line) => CommandArguments.Parse(CommandTable.Find(Split(line)[0]), Split(line));
}
