using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Extends the young log of an empty store with files without rows, as if it had run for a long time.</summary>
internal static class AgedLog
{
    public static async Task ExtendAsync(StrictBucket bucket, string folder, long last, CancellationToken token)
    {
        BackupHead first = await ReadAsync(LogFile.NameOf(folder, LogFileKind.Second, -1, 0));
        BackupHead tip = await ReadAsync(bucket.Objects.Keys.Where(key => key.Contains("/seconds/", StringComparison.Ordinal)).Max(StringComparer.Ordinal)!);
        using var content = new MemoryStream();
        using var writer = new BackupWriter(key: null, bytes => content.WriteAsync(bytes, token));
        foreach ((LogFileKind kind, int length) in new[] { (LogFileKind.Second, 1), (LogFileKind.Minute, 60), (LogFileKind.Hour, 3600) })
        {
            for (long to = Math.Max(length, tip.Log!.Position + 1); to <= last; to += length)
            {
                content.SetLength(0);
                await writer.WriteAsync(tip with
                {
                    Id = IdAt(to),
                    Since = IdAt(to - length),
                    Sections = [new BackupSection(default, 0)],
                    Log = tip.Log with { Position = to, AgeMilliseconds = 1000 * to, Marks = length == 1 ? tip.Log.Marks : null },
                }, AsyncEnumerable.Empty<BackupRow>());
                bucket.TryPut(LogFile.NameOf(folder, kind, to - length, to), content.ToArray());
            }
        }

        Guid IdAt(long position) => position == 0 ? first.Id : position == tip.Log!.Position ? tip.Id : LogFile.NewId(position, 1);

        async Task<BackupHead> ReadAsync(string key) => (await BackupFile.OpenAsync(new Bytes(key, bucket.Objects[key]), null, token)).Head;
    }

    private sealed record Bytes(string Name, byte[] Content) : IBackupBytes
    {
        public long Length => Content.Length;

        public Task ReadAsync(long position, Memory<byte> target, CancellationToken token) =>
            Task.FromResult(Content.AsMemory((int)position, target.Length).TryCopyTo(target));
    }
}
