using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Turns an exception into the code and the message of an error line.</summary>
internal static class ErrorText
{
    /// <summary>The code of unexpected errors.</summary>
    public const string Internal = "Internal";

    public static (string Code, string Message) Describe(Exception exception) => exception switch
    {
        ShellException shell => (shell.Code, shell.Message),
        BackupException backup => (backup.Code, backup.Message),
        KeyValueException store => (store.Code, store.Message),
        InvalidDataException or NoHistoryException => ("Refused", exception.Message),
        OperationCanceledException =>
            ("Canceled", "stopped before there was an answer; a write may have been applied or not"),
        _ => (Internal, $"{exception.GetType().Name}: {exception.Message}; the log on standard error says more"),
    };
}
