using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.Backups.S3;
using Orleans.Raft.Bench;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Backups in S3. Each test that uses the AWS SDK runs in a network of its own.</summary>
public sealed class S3Tests
{
    private const string Role = "arn:aws:iam::000000000000:role/made-up";

    [S3Fact, Trait(Tier.Name, Tier.All)]
    public Task Backups_go_to_S3_and_come_back_and_a_missing_bucket_degrades_only_the_health() =>
        OwnNetwork.RunAsync(static async () =>
    {
        using var server = new S3Server();
        await server.ReadyAsync();
        await using var silos = new ApplicationSilos();
        IHost first = await StartAsync(silos, server.PlaceOf("app", "missing"));
        // The full backup needs several parts.
        byte[] value = RandomNumberGenerator.GetBytes(900_000);
        for (int i = 0; i < 12; i++) await first.Get<IKeyValueStore>().PutAsync(new[] { (byte)i }, value);
        await RaftTestCluster.WaitAsync("the health names the bucket", () =>
            first.Get<OrleansRaftHealth>().WhyNotBackedUp?.Contains("s3://missing/app failed", StringComparison.Ordinal) == true);
        await first.ReachAsync(HealthStatus.Degraded);
        await silos.StopAsync(first);

        first = await StartAsync(silos, server.PlaceOf("app"));
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        Assert.False((await RestoreAtStartTests.WaitForBackupAsync(first)).IsFull);
        await silos.StopAsync(first);

        IHost second = await silos.StartAsync("second", options => options.RestoreFrom = server.PlaceOf("app"));
        Assert.Equal("1", (await second.Get<IKeyValueStore>().ReadAsync("a"))?.Text);
        Assert.Equal(value, (await second.Get<IKeyValueStore>().GetAsync(new byte[] { 11 }))?.ToArray());
    });

    /// <summary>This sends nothing. It asks the SDK where a request would go.</summary>
    [OwnNetworkFact, Trait(Tier.Name, Tier.All)]
    public Task The_endpoint_of_the_environment_counts_also_with_a_region() => OwnNetwork.RunAsync(static () =>
    {
        Environment.SetEnvironmentVariable("AWS_REGION", "eu-west-1");
        Assert.StartsWith("https://bucket.s3.eu-west-2.amazonaws.com", Target("?region=eu-west-2").Url);
        Environment.SetEnvironmentVariable("AWS_ENDPOINT_URL", "http://127.0.0.1:1");
        Assert.Equal(("http://127.0.0.1:1/bucket", "eu-west-1"), Target(""));
        Assert.Equal(("http://127.0.0.1:1/bucket", "auto"), Target("?region=auto"));
        Environment.SetEnvironmentVariable("AWS_ENDPOINT_URL_S3", "http://localhost:2");
        Assert.Equal(("http://localhost:2/bucket", "eu-west-1"), Target(""));
        Assert.Equal(("http://127.0.0.1:3/bucket", "us-east-1"), Target("?endpoint=http://127.0.0.1:3"));
        return Task.CompletedTask;

        static (string Url, string Region) Target(string query)
        {
            using var client = new AmazonS3Client(S3Place.Configure((S3Address)CloudAddress.Parse($"s3://bucket/app{query}")!));
            return (client.DetermineServiceOperationEndpoint(new ListObjectsV2Request { BucketName = "bucket" }).URL
                .TrimEnd('/'), client.Config.AuthenticationRegion);
        }
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.All)]
    public Task The_kv_tool_takes_a_role_from_a_token_file_or_a_profile() => OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        string config = Environment.GetEnvironmentVariable("AWS_CONFIG_FILE")!, token = config + "-token";
        await File.WriteAllTextAsync(token, "made-up");
        await File.WriteAllLinesAsync(config,
        [
            "[profile user]", "aws_access_key_id=made-up", "aws_secret_access_key=made-up",
            "[profile role]", $"role_arn={Role}", "source_profile=user",
        ]);
        Set(("AWS_ACCESS_KEY_ID", null), ("AWS_SECRET_ACCESS_KEY", null), ("AWS_REGION", "us-east-1"),
            ("AWS_ENDPOINT_URL_STS", bucket.Endpoint), ("AWS_PROFILE", "role"));
        Assert.Equal((0, "(0 backups)\n", ""), await ProgramProcess.RunAsync("Client", "backups", bucket.Place));
        Set(("AWS_PROFILE", null), ("AWS_ROLE_ARN", Role), ("AWS_WEB_IDENTITY_TOKEN_FILE", token));
        Assert.Equal((0, "(0 backups)\n", ""), await ProgramProcess.RunAsync("Client", "backups", bucket.Place));
        Assert.Equal(2, bucket.Requests.Count(request => request.Signature.Contains(StrictBucket.RoleKey, StringComparison.Ordinal)));

        File.Delete(token);
        Assert.StartsWith("ERR FileFailed", (await ProgramProcess.RunAsync("Client", "backups", bucket.Place)).Output);

        static void Set(params (string Name, string? Value)[] variables)
        {
            foreach ((string name, string? value) in variables) Environment.SetEnvironmentVariable(name, value);
        }
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.All)]
    public Task Uploads_have_checksums_and_parts_of_one_size_and_a_reset_download_is_repeated() =>
        OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        using IBackupPlace place = BackupPlace.Open(bucket.Place);
        byte[] content = RandomNumberGenerator.GetBytes(27_000_000);
        foreach (int length in new[] { 1000, 8 << 20, content.Length })
        {
            await place.WriteAsync("file", async write =>
            {
                for (int start = 0, piece = 70_001; start < length; start += piece, piece += 1001)
                    await write(content.AsMemory(start, Math.Min(piece, length - start)));
            }, default);
            Assert.True(content.AsSpan(0, length).SequenceEqual(bucket.Objects["app/file"]));
        }

        // The sockets cannot hold so much, so the client has begun to read when the reset comes.
        byte[] read = new byte[content.Length];
        bucket.Resets = 2;
        await place.ReadAsync("file", 0, read, default);
        Assert.True(bucket.Resets == 0 && content.AsSpan().SequenceEqual(read));
        bucket.Resets = int.MaxValue;
        Assert.Contains("s3://bucket/app/file broke off",
            (await Assert.ThrowsAnyAsync<IOException>(() => place.ReadAsync("file", 0, read, default))).Message);
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.Thorough)]
    public Task Backups_continue_while_a_bucket_refuses_deletes_and_it_is_cleaned_later() =>
        OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        await using var silos = new ApplicationSilos();
        IHost silo = await StartAsync(silos, bucket.Place, keep: "1");
        string folder = $"app/{(await WaitAsync(record => record.Good is not null)).Store:N}";
        bucket.DeleteStatus = 403;
        string old = $"{folder}/20010101T000000.000Z-{Guid.NewGuid():N}-full.bak";
        bucket.TryPut(old, [1]);

        Assert.Equal(1, (await WaitAsync(record => record.NotRemoved is not null)).NotRemoved!.Files);
        await RestoreAtStartTests.WaitForBackupAsync(silo);
        Assert.Null(silo.Get<OrleansRaftHealth>().WhyNotBackedUp);

        // Any other failure is reported as one, but does not stop the backups either.
        bucket.DeleteStatus = 501;
        await WaitAsync(record => record.Failure is not null);
        await RestoreAtStartTests.WaitForBackupAsync(silo);

        bucket.DeleteStatus = null;
        await WaitAsync(record => record is { Failure: null, NotRemoved: null });
        Assert.DoesNotContain(old, bucket.Objects.Keys);

        async Task<ScheduleRecord> WaitAsync(Func<ScheduleRecord, bool> condition)
        {
            ScheduleRecord? record = null;
            await RaftTestCluster.WaitAsync("the record of the backups changes", async () =>
                (record = (await BackupRecords.Schedule.ReadAsync(silo.Get<IKeyValueStore>(), default)).Record)
                    is not null && condition(record));
            return record!;
        }
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.All)]
    public Task A_long_log_is_listed_and_the_answers_of_a_bucket_are_told_apart() => OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        using IBackupPlace place = BackupPlace.Open(bucket.Place);
        var log = new SegmentLog(place, "store/", () => null);
        const int Last = 12_345;
        bucket.TryPut(bucket.Archived = LogFile.NameOf("app/store/", LogFileKind.Full, 0, 0), [1, 2]);
        foreach ((LogFileKind kind, int length) in new[] { (LogFileKind.Second, 1), (LogFileKind.Minute, 60), (LogFileKind.Hour, 3600) })
            for (int to = length; to <= Last; to += length) bucket.TryPut(LogFile.NameOf("app/store/", kind, to - length, to), [1]);
        await log.ListRecentAsync(default);
        Assert.Equal((Last, true, 6), (log.Index.Tip, log.Index.IsWhole, bucket.Requests.Count));
        await log.ListAsync(default);
        Assert.Equal(bucket.Objects.Count, log.Index.All().Length);

        LogFile full = Assert.Single(log.Index.All(), file => file.File.IsArchived);
        Assert.Equal(2, (await place.FindAsync(full.File.Name, default))!.Length);
        Assert.Contains("archive class", (await Assert.ThrowsAsync<BackupException>(() => log.OpenAsync(full, default))).Message);

        await ProbeAsync();
        Assert.Empty(bucket.Uploads);
        Assert.False(log.OverwritesInParts);
        bucket.IgnoresConditionOfParts = true;
        await ProbeAsync();
        Assert.True(log.OverwritesInParts);
        byte[] large = RandomNumberGenerator.GetBytes(9 << 20);
        Assert.True(await place.TryCreateAtOnceAsync("large", large, default));
        Assert.False(await place.TryCreateAtOnceAsync("large", new byte[large.Length], default));
        Assert.True(large.AsSpan().SequenceEqual(bucket.Objects["app/large"]));

        bucket.DeniesReads = true;
        Assert.Null(await place.FindAsync("lar", default));
        await Assert.ThrowsAsync<IOException>(() => place.FindAsync("large", default));

        bucket.PutError = "NotImplemented";
        Assert.Contains("no conditional writes", (await Assert.ThrowsAsync<BackupException>(ProbeAsync)).Message);
        bucket.PutError = "InvalidRequest";
        await Assert.ThrowsAsync<IOException>(ProbeAsync);

        Task ProbeAsync() => log.RequireConditionalWritesAsync(inParts: true, default);
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.Thorough)]
    public Task An_archived_backup_is_restorable_while_it_is_thawed() => OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        await using var silos = new ApplicationSilos();
        IHost silo = await StartAsync(silos, bucket.Place);
        await RestoreAtStartTests.WaitForBackupAsync(silo);
        await silos.StopAsync(silo);

        bucket.Archived = bucket.Objects.Keys.First(key => key.EndsWith("-full.bak", StringComparison.Ordinal));
        Assert.Contains("restorable=no", (await ProgramProcess.RunAsync("Client", "backups", bucket.Place)).Output);
        bucket.IsThawed = true;
        string listed = (await ProgramProcess.RunAsync("Client", "backups", bucket.Place)).Output;
        Assert.Contains("restorable=yes", listed);
        Assert.DoesNotContain("restorable=no", listed);
    });

    [Theory]
    [InlineData(0L)]
    [InlineData(19L << 30)]
    [InlineData(300L << 30)]
    public void Parts_are_equal_for_twice_the_expected_length_and_hold_the_largest_backup(long expected)
    {
        int[] parts = [.. Enumerable.Range(0, PartSizes.MostParts).Select(new PartSizes(expected).After)];
        long inEqualParts = parts.TakeWhile(part => part == parts[0]).Sum(part => (long)part);
        Assert.True(inEqualParts > Math.Max(2 * expected, 39L << 30));
        Assert.True(parts.Sum(part => (long)part) > 1.6 * (1L << 40));
    }

    private static Task<IHost> StartAsync(ApplicationSilos silos, string place, string keep = "7d") =>
        silos.StartAsync("first", options =>
            (options.Backup.To, options.Backup.Every, options.Backup.Keep, options.BeginEmpty) =
                (place, TimeSpan.FromSeconds(1), keep, Evidence.UnreadableDestinationWaiver));
}
