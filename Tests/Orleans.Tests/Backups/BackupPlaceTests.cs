using System.Security.Cryptography;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.Backups.Azure;
using Orleans.Raft.Bench;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>One contract for every kind of destination. Each kind runs all of it in one test, so that its server starts once.</summary>
public sealed class BackupPlaceTests
{
    /// <summary>S3 and Azure need several requests for this.</summary>
    private const int LargeBytes = 17 << 20;

    private static readonly Func<IBackupPlace, Task>[] s_contract =
    [
        Files_are_listed_found_read_and_deleted, A_write_that_fails_leaves_no_file, Exactly_one_rival_creates_a_file,
        A_large_file_is_created_only_once, A_log_gives_each_position_to_one_segment,
    ];

    [Theory]
    [InlineData("DefaultEndpointsProtocol=https;AccountName=shop;AccountKey=secret/a==;EndpointSuffix=example")]
    [InlineData("/backups/AccountKey=secret")]
    [InlineData("UseDevelopmentStorage=secret")]
    [InlineData("s3:secret")]
    [InlineData(" S3:/secret/shop")]
    [InlineData("s3//secret")]
    [InlineData(@"azure:\\secret")]
    [InlineData("arn:aws:s3:::secret")]
    [InlineData("secret.s3.eu-west-1.amazonaws.com/shop")]
    [InlineData("secret.blob.core.windows.net")]
    [InlineData("shop/backups?sv=1&sig=secret")]
    [InlineData("https://shop.example/backups?sig=secret")]
    public void A_near_miss_of_an_address_is_refused_and_not_quoted(string text)
    {
        BackupException refusal = Assert.Throws<BackupException>(() => BackupPlace.Open(text));
        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("backups")]
    [InlineData("s3/backups")]
    [InlineData("./s3:bucket")]
    [InlineData("/mnt/env=production/2027-01-05T10:00")]
    [InlineData("shop-2027-01-05T10:00:00.bak")]
    [InlineData(@"D:\backups")]
    [InlineData(@"\\files\backups")]
    public void An_ordinary_path_is_no_near_miss(string text) => Assert.True(BackupPlace.IsValid(text));

    [Theory]
    [InlineData("day=5.tsv", false)]
    [InlineData("shop:2027.bak", false)]
    [InlineData("s3://bucket/shop.bak", false)]
    [InlineData("s3:bucket/shop.bak", true)]
    [InlineData("BlobEndpoint=https://shop.example;SharedAccessSignature=secret", true)]
    public void A_command_refuses_a_file_name_only_if_it_is_meant_for_a_cloud(string text, bool isRefused) =>
        Assert.Equal(isRefused, BackupPlace.IsMeantForCloud(text));

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_folder_keeps_the_contract()
    {
        await using var silos = new ApplicationSilos();
        await CheckAsync(name => Directory.CreateDirectory(silos.DirectoryOf(name)).FullName, silos.DirectoryOf("missing"));
    }

    [S3Fact, Trait(Tier.Name, Tier.All)]
    public Task S3_keeps_the_contract() => OwnNetwork.RunAsync(static async () =>
    {
        using var server = new S3Server();
        await server.ReadyAsync();
        await CheckAsync(name => server.PlaceOf(name), server.PlaceOf("app", "missing"));
    });

    [OwnNetworkFact, Trait(Tier.Name, Tier.Thorough)]
    public Task A_far_bucket_keeps_the_contract() => OwnNetwork.RunAsync(static async () =>
    {
        await using StrictBucket bucket = await StrictBucket.StartAsync();
        await CheckAsync(name => $"s3://bucket/{name}?endpoint={bucket.Endpoint}", $"s3://missing/app?endpoint={bucket.Endpoint}");
        Assert.Empty(bucket.Uploads);
    });

    [Fact]
    public async Task A_folder_with_only_the_files_of_a_system_is_empty()
    {
        await using var silos = new ApplicationSilos();
        string root = silos.DirectoryOf("drive");
        foreach (string name in new[] { "System Volume Information/a", "lost+found/1", "desktop.ini", "store/Thumbs.db", "store/log/.DS_Store" })
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(root, name))!);
            await File.WriteAllTextAsync(Path.Combine(root, name), "1");
        }
        using IBackupPlace place = BackupPlace.Open(root);
        Assert.Empty(await ListAsync(place, "", isDeep: true));
    }

    [AzuriteFact, Trait(Tier.Name, Tier.All)]
    public Task Azure_keeps_the_contract() => OwnNetwork.RunAsync(static async () =>
    {
        using var server = new AzuriteServer();
        await server.ReadyAsync();
        await CheckAsync(name => $"azure://{AzuriteServer.Container}/{name}", "azure://missing/app");

        Environment.SetEnvironmentVariable("OTHER_REGION", server.Connection);
        Environment.SetEnvironmentVariable(AzurePlace.ConnectionVariable, null);
        using IBackupPlace place = BackupPlace.Open($"azure://{AzuriteServer.Container}/tiers?connection=OTHER_REGION");
        var container = new BlobContainerClient(server.Connection, AzuriteServer.Container);
        await container.GetBlobClient("tiers/v1.0").UploadAsync(
            BinaryData.Empty, new BlobUploadOptions { Metadata = new Dictionary<string, string> { ["hdi_isfolder"] = "true" } });
        await place.WriteAsync("a.seg", Fill([1]), default);
        await container.GetBlobClient("tiers/a.seg").SetAccessTierAsync(AccessTier.Archive);
        Assert.True(Assert.Single(await place.ListAsync("", isDeep: true, default)).IsArchived);
        Assert.Contains("archive class", (await Assert.ThrowsAsync<BackupException>(() => ReadAsync(place, "a.seg"))).Message);
    });

    /// <summary>This sends nothing.</summary>
    [OwnNetworkFact, Trait(Tier.Name, Tier.All)]
    public Task Azure_says_what_is_wrong_with_its_sign_in_and_quotes_no_secret() => OwnNetwork.RunAsync(static async () =>
    {
        Assert.Contains("names no account", await FailureAsync("azure://backups/app"));
        Assert.Contains("cannot sign in without https", await FailureAsync("azure://backups/app?endpoint=http://127.0.0.1:1"));
        Environment.SetEnvironmentVariable(AzurePlace.ConnectionVariable, "a-made-up-secret");
        Assert.Equal($"{AzurePlace.ConnectionVariable} is not a connection string of Azure Storage.", await FailureAsync("azure://backups/app"));

        static async Task<string> FailureAsync(string address)
        {
            using IBackupPlace place = BackupPlace.Open(address);
            return (await Assert.ThrowsAsync<IOException>(() => place.FindAsync("a", default))).Message;
        }
    });

    /// <param name="addressOf">Returns the address of an empty destination with the given name.</param>
    private static async Task CheckAsync(Func<string, string> addressOf, string missing)
    {
        foreach ((int number, Func<IBackupPlace, Task> rule) in s_contract.Index())
        {
            using IBackupPlace place = BackupPlace.Open(addressOf($"rule-{number}"));
            await place.PrepareAsync("store/", mayCreate: true, default);
            await rule(place);
        }
        await A_missing_destination_fails_and_does_not_look_empty(missing);
        await A_standby_follows_and_is_promoted(addressOf("cluster"));
    }

    private static async Task Files_are_listed_found_read_and_deleted(IBackupPlace place)
    {
        Assert.Empty(await ListAsync(place, "", isDeep: true));
        Assert.Null(await place.FindAsync("store/a.bak", default));
        await place.WriteAsync("store/a.bak", Fill([1, 2, 3, 4, 5]), default);
        Assert.True(await place.TryCreateAsync("store/log/deep/b.seg", Fill([6]), default));
        Assert.True(await place.TryCreateAsync("store-2/marker", Fill([7]), default));
        await place.PrepareAsync("store/", mayCreate: false, default);

        Assert.Equal(["store-2/marker:1", "store/a.bak:5", "store/log/deep/b.seg:1"], await ListAsync(place, "", isDeep: true));
        Assert.Equal(["store/a.bak:5", "store/log/deep/b.seg:1"], await ListAsync(place, "store/", isDeep: true));
        Assert.Equal(["store/a.bak:5"], await ListAsync(place, "store/", isDeep: false));
        Assert.Empty(await ListAsync(place, "other/", isDeep: false));
        Assert.Equal(["store/log/"], await place.ListFoldersAsync("store/", default));
        Assert.Single(await place.ListAfterAsync("store/", "store/a", default));
        Assert.NotNull((await place.FindAsync("store/a.bak", default))!.Written);
        Assert.Null(await place.FindAsync("store/a", default));
        byte[] middle = new byte[3];
        await place.ReadAsync("store/a.bak", 1, middle, default);
        Assert.Equal([2, 3, 4], middle);
        await Assert.ThrowsAnyAsync<IOException>(() => place.ReadAsync("store/a.bak", 3, middle, default));

        // Two silos may remove the same file.
        for (int i = 0; i < 2; i++) await place.DeleteAsync("store/log/deep/b.seg", default);
        Assert.Equal(["store/a.bak:5"], await ListAsync(place, "store/", isDeep: true));
        await Assert.ThrowsAnyAsync<IOException>(() => place.ReadAsync("store/log/deep/b.seg", 0, middle, default));
    }

    private static async Task A_write_that_fails_leaves_no_file(IBackupPlace place)
    {
        await Assert.ThrowsAsync<TimeoutException>(() => place.TryCreateAsync("store/a.seg", async write =>
        {
            await write(new byte[LargeBytes]);
            Assert.Empty(await ListAsync(place, "", isDeep: true));
            throw new TimeoutException();
        }, default));
        Assert.Null(await place.FindAsync("store/a.seg", default));
        Assert.True(await place.TryCreateAsync("store/a.seg", Fill([1]), default));
    }

    private static async Task Exactly_one_rival_creates_a_file(IBackupPlace place)
    {
        for (int round = 0; round < 3; round++)
        {
            string name = $"store/log/{round}/a.seg";
            bool[] won = await Task.WhenAll(Enumerable.Range(0, 3).Select(rival => place.TryCreateAsync(name, Fill([(byte)rival]), default)));
            Assert.Single(won, isWinner => isWinner);
            Assert.False(await place.TryCreateAsync(name, Fill([99]), default));
            Assert.Equal([(byte)Array.IndexOf(won, true)], await ReadAsync(place, name));
        }
    }

    private static async Task A_large_file_is_created_only_once(IBackupPlace place)
    {
        byte[] content = RandomNumberGenerator.GetBytes(LargeBytes);
        // The rival begins later, and ends sooner.
        Assert.False(await place.TryCreateAsync("store/a.seg", async write =>
        {
            await Fill(new byte[LargeBytes])(write);
            Assert.True(await place.TryCreateAsync("store/a.seg", Fill(content), default));
        }, default));
        Assert.Equal(SHA256.HashData(content), SHA256.HashData(await ReadAsync(place, "store/a.seg")));
    }

    private static async Task A_log_gives_each_position_to_one_segment(IBackupPlace place)
    {
        // The positions lie in two folders.
        const long First = LogFile.SegmentsInFolder - 2, Last = First + 3;
        SegmentLog writer = new(place, "store/", () => null), reader = new(place, "store/", () => null);
        await writer.RequireConditionalWritesAsync(inParts: true, default);
        await writer.AddVerifiedAsync(LogFileKind.Full, First, HeadAt(First), AsyncEnumerable.Empty<BackupRow>(), null, default);
        for (long position = First + 1; position <= Last; position++) Assert.True(await TryAddAsync(position));
        Assert.False(await TryAddAsync(Last));
        await writer.AddMarkerAsync(Guid.NewGuid(), default);

        await reader.ListRecentAsync(default);
        Assert.True(await reader.FindMarkerAsync(default));
        Assert.Equal(HeadAt(Last).Id, (await reader.OpenCutAsync(Last, default)).Head.Id);
        Assert.Null(await reader.FindSegmentAsync(Last + 1, default));
        await writer.RemoveAsync((await writer.FindSegmentAsync(Last - 1, default))!, default);
        await reader.ListFromAsync(First + 1, default);
        Assert.Contains("lacks a file", (await Assert.ThrowsAsync<BackupException>(() => reader.OpenCutAsync(Last, default))).Message);

        async Task<bool> TryAddAsync(long position) => await writer.TryAddAsync(
            LogFileKind.Second, position - 1, HeadAt(position), AsyncEnumerable.Empty<BackupRow>(), null, default) is not null;

        static BackupHead HeadAt(long position) => new(LogFile.NewId(position, 1), DateTimeOffset.UnixEpoch.AddSeconds(position), position,
            position == First ? null : LogFile.NewId(position - 1, 1), null)
        { Log = new LogStamp(position, 1000 * position, 0), Sections = position == First ? null : [new BackupSection(default, 0)] };
    }

    private static async Task A_missing_destination_fails_and_does_not_look_empty(string address)
    {
        using IBackupPlace place = BackupPlace.Open(address);
        await Assert.ThrowsAnyAsync<IOException>(() => place.ListAsync("", isDeep: true, default));
        await Assert.ThrowsAnyAsync<IOException>(() => place.PrepareAsync("store/", mayCreate: false, default));
        await Assert.ThrowsAnyAsync<IOException>(() => place.FindAsync("store/a.seg", default));
    }

    private static async Task A_standby_follows_and_is_promoted(string address)
    {
        await using var silos = new ApplicationSilos();
        IHost first = await silos.StartShippingAsync("first", address), standby = await silos.StartStandbyAsync("standby", address);
        await standby.CatchUpWithAsync(first);
        await first.Store().PutAsync("a", "1");
        await first.RunAsync(["demote", "--yes"]);
        await standby.RunAsync(["promote", "--yes"]);
        Assert.Equal("1", (await standby.Store().ReadAsync("a"))?.Text);
    }

    private static Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> Fill(byte[] content) => async write =>
    {
        foreach (byte[] block in content.Chunk(BackupFormat.BlockBytes)) await write(block);
    };

    private static async Task<IEnumerable<string>> ListAsync(IBackupPlace place, string folder, bool isDeep) =>
        (await place.ListAsync(folder, isDeep, default)).Select(file => $"{file.Name}:{file.Length}").Order(StringComparer.Ordinal);

    private static async Task<byte[]> ReadAsync(IBackupPlace place, string name)
    {
        byte[] content = new byte[(await place.FindAsync(name, default))!.Length];
        await place.ReadAsync(name, 0, content, default);
        return content;
    }
}
