using System.Buffers.Binary;
using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Fuzz;

/// <summary>A backup file, plain or encrypted.</summary>
internal sealed class BackupFileTarget : FuzzTarget
{
    private static readonly BackupKey s_key = BackupKey.Parse([0xFF, .. new byte[31]])!;

    public override string Name => "backup-file";

    public override int Weight => 2;

    public override bool IsChecksummed => true;

    public override byte[] Generate(FuzzRandom random)
    {
        var head = new BackupHead(Guid.Empty, DateTimeOffset.UnixEpoch, HighestVersion: 9, Guid.Empty, "earlier")
        {
            Signature = random.OneIn(2) ? null : new FileSignature(1, 2, Guid.Empty),
            Sections = random.OneIn(2) ? null : [new(default, random.Below(9)), new(new byte[] { 1 }, null)],
            Log = random.OneIn(2) ? null : new LogStamp(7, 8, 1) { Marks = [new GroupMark(1, [2], 3, 4, 5, 6)], IsSealed = random.OneIn(2) },
        };
        IEnumerable<BackupRow> rows = Enumerable.Range(0, random.Below(4)).Select(number => new BackupRow(
            FuzzBatches.Family(random), new[] { (byte)number }, FuzzBatches.Value(random), random.Below(4), 0));
        var file = new MemoryStream();
        using var writer = new BackupWriter(key: null, bytes => file.WriteAsync(bytes));
        writer.WriteAsync(head, rows.ToAsyncEnumerable()).GetAwaiter().GetResult();
        return random.OneIn(3) ? EncryptAsync(file.ToArray()).GetAwaiter().GetResult() : file.ToArray();
    }

    public override byte[] Repair(byte[] input)
    {
        byte[] file = [.. input];
        uint checksum = 0;
        for (int start = 0, block = BackupFormat.Magic.Length + 4; block + 12 <= file.Length; start = block)
        {
            long end = block + 8L + BinaryPrimitives.ReadUInt32LittleEndian(file.AsSpan(block));
            if (end + 4 > file.Length) break;
            checksum = Crc32C.Append(checksum, file.AsSpan(start..(int)end));
            BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan((int)end), checksum);
            block = (int)end + 4;
        }
        return file;
    }

    public override Reading Read(byte[] input)
    {
        try
        {
            BackupKey? key = input.AsSpan().StartsWith(Encryption.Magic) ? s_key : null;
            return new Reading(true, BackupFile.OpenAsync(new Bytes(input), key, default).GetAwaiter().GetResult()
                .VerifyAsync(default).GetAwaiter().GetResult());
        }
        catch (BackupException)
        {
            return Reading.Refused;
        }
    }

    /// <summary>A block with a sound checksum may claim the largest length.</summary>
    public override long AllocationBound(int inputLength) => 3L * BackupFormat.MaxBlockBytes;

    private static async Task<byte[]> EncryptAsync(byte[] plain)
    {
        var file = new MemoryStream();
        var encryptor = new Encryptor(s_key, bytes => file.WriteAsync(bytes), salt: new byte[32]);
        await encryptor.WriteAsync(plain);
        await encryptor.CompleteAsync();
        return file.ToArray();
    }

    private sealed class Bytes(byte[] file) : IBackupBytes
    {
        public string Name => "input";

        public long Length => file.Length;

        public Task ReadAsync(long position, Memory<byte> target, CancellationToken token)
        {
            file.AsMemory((int)position, target.Length).CopyTo(target);
            return Task.CompletedTask;
        }
    }
}

/// <summary>Everything else that backups parse. Each input goes to every parser, and one must accept it.</summary>
internal sealed class BackupTextTarget : FuzzTarget
{
    private static readonly byte[][] s_valid =
    [
        .. new[]
        {
            "s3://bucket/a/b?endpoint=http://127.0.0.1:9&region=r", "90", "12h", "1.00:05:00",
            "2026-03-01T14:30:00+02:00", Convert.ToBase64String(new byte[32]), new string('a', 64),
            $"a/20260301T143000.000Z-{Guid.Empty:N}-full.bak", "azure://container/a?account=name", "azure://c?connection=A_1",
            LogFile.NameOf("a/", LogFileKind.Second, 6, 7), LogFile.NameOf("", LogFileKind.Hour, 0, 3600),
            $"a/20260301T143000.000Z-019caa00000081{new string('0', 18)}-since-{Guid.Empty:N}.bak",
        }.Select(Encoding.UTF8.GetBytes),
        BackupRecords.Restore.Encode(new RestoreRecord(Guid.Empty, 7, HasEnded: false)).ToArray(),
        BackupRecords.Schedule.Encode(new ScheduleRecord(Guid.Empty)
        {
            Failure = new BackupFailure("BadKey", "why", 2),
            NotRemoved = new RefusedRemoval(3, "why"),
            Chains = [new ChainSummary(default, default, 1, 2)],
            Log = new LogStatus { Verified = new VerifiedFiles(1, 2, 3) },
        }).ToArray(),
        BackupRecords.Standby.Encode(new StandbyRecord(Guid.Empty) { Cut = Guid.Empty, Target = 3 }).ToArray(),
        BackupRecords.Retirement.Encode(new RetirementRecord(IsReplaced: true)).ToArray(),
        BackupRecords.Lineage.Encode(new() { Origin = new([Guid.Empty], 1), Contest = "why" }).ToArray(),
        BackupRecords.Writers.Encode(new([new(1, 2, Guid.Empty)])).ToArray(),
        new LineageRecord([]) { Origin = new([Guid.Empty], 1) }.With(new Succession(Guid.Empty, true, new(1, 2))).Encode(),
        Encoding.UTF8.GetBytes($"{Guid.Empty:N}/lineage/000000001.json"),
        LogEndsRequest.Encode([new LogEnd(new(1), new(2), new(3))]),
        new UsageRequest(new("a"), [1], new UsagePlace(ColumnFamily.Lock, [1, 2])).Encode().Batch.ToArray(),
        new MaintenanceRequest(MaintenanceStep.Mark, 1) { Groups = [new(1)], Shipped = [2] }.Encode().Batch.ToArray(),
        SplitCounting.Encode([.. Enumerable.Repeat(new RowTotals(1, 2, 3), IRows.Families)]),
        new MarkSummary(new ImageSummary(new GroupDescriptor(new(2), [1], [], 2, 0, []), 3, [], []), new(9, 1, 2, []), new(4), 5, true).Encode(),
        new ChangeSummary(9, 1, 2, [KeyRange.Between("a", "b")]).Encode(),
        new MaintenanceRequest(MaintenanceStep.ReadChanges, 1) { Earlier = 2 }.Encode().Batch.ToArray(),
    ];

    public override string Name => "backup-text";

    public override int Weight => 2;

    public override byte[] Generate(FuzzRandom random) => [.. s_valid[random.Below(s_valid.Length)]];

    public override Reading Read(byte[] input)
    {
        string text = Encoding.UTF8.GetString(input);
        object?[] read =
        [
            CloudAddress.Parse(text), LogFile.Of(new PlacedFile(text, 1)), BackupTimes.ParseRetention(text),
            MomentText.Parse(text, DateTimeOffset.MaxValue, out _),
            BackupKey.Parse(input), StoredBackup.Of(new PlacedFile(text, 0)), MaintenanceRequest.Decode(input),
            Try(() => BackupRecords.Restore.Decode(input)), Try(() => BackupRecords.Schedule.Decode(input)),
            Try(() => BackupRecords.Standby.Decode(input)), Try(() => BackupRecords.Retirement.Decode(input)),
            Try(() => ChangeSummary.Decode(input)), Try(() => LogEndsRequest.Decode(input)), SplitCounting.Decode(input),
            Try(() => MarkSummary.Decode(input)), LineageRecord.Decode(input), StoreFamily.StoreOf(text),
            Try(() => BackupRecords.Lineage.Decode(input)), Try(() => BackupRecords.Writers.Decode(input)),
            LineageFiles.VersionOf(new PlacedFile(text, 1)) > 0 ? text : null,
            BackupPlace.IsNearMiss(text) ? text : null,
            UsageRequest.Decode(new GroupRequest(RequestKind.Maintain, input)),
        ];
        return new Reading(read.Any(found => found is not null));
    }

    public override long AllocationBound(int inputLength) => 200_000 + (200L * inputLength);

    private static object? Try(Func<object> read)
    {
        try
        {
            return read();
        }
        catch (Exception refusal) when (refusal is BackupException or InvalidDataException)
        {
            return null;
        }
    }
}
