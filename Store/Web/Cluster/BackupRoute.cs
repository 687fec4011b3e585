using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Sends a full backup to the caller.</summary>
internal sealed class BackupRoute(Backend backend)
{
    private const string Binary = "application/octet-stream";

    private int _running;

    /// <remarks>If it fails midway, the connection is broken, and the file lacks the end that a restore requires.
    /// </remarks>
    public Route Route => new("POST", "/v1/backup", Right.Admin,
        "Sends a full backup, which is not encrypted. `kv restore` reads it.", ServeAsync)
    { Answer = Binary };

    private async Task ServeAsync(Call call)
    {
        call.Audited = new("backup", AuditedAction.AllKeys);
        if (Interlocked.Exchange(ref _running, 1) == 1)
            throw new Refusal(409, "Refused", "This server is sending a backup already.");
        try
        {
            await using ClusterImage image = await ClusterImage.TakeAsync(backend.Client, call.Token);
            BackupContent content = await BackupContent.OfAsync(backend.Client, image, call.Token);
            call.Response.ContentType = Binary;
            call.Response.Headers.ContentDisposition = "attachment; filename=orleans-raft.backup";
            using var writer = new BackupWriter(null, bytes => call.Response.Body.WriteAsync(bytes, call.Token));
            await writer.WriteAsync(content.Head, content.Rows);
        }
        finally
        {
            Volatile.Write(ref _running, 0);
        }
    }
}
