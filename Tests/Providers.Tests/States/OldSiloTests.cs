using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A deployment is rolled back after the states have moved to their new keys.</summary>
public sealed class OldSiloTests : IAsyncLifetime
{
    private readonly OldProgram _old = new();
    private InProcessTestCluster _cluster = null!;
    private bool _evicts = true;
    private bool _isNextOld;

    private IKeyValueStore Store =>
        _cluster.Silos[0].ServiceProvider.GetRequiredService<IKeyValueStore>().ForProviders();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task An_old_silo_gets_errors_instead_of_empty_states()
    {
        _evicts = false;
        await StartAsync();
        _isNextOld = true;
        InProcessSiloHandle old = await _cluster.StartAdditionalSiloAsync();
        var versions = _cluster.Silos[0].ServiceProvider.GetRequiredService<SiloVersions>();
        await Wait.UntilAsync(() => Task.FromResult(versions.Levels.ContainsKey(old.SiloAddress)));
        Assert.Equal(1, versions.FindLowestLevel());

        var store = old.ServiceProvider.GetRequiredService<IKeyValueStore>().ForProviders();
        // A call that ends before the first refusal arrives fails without the reason.
        await Wait.UntilAsync(async () =>
        {
            Exception?[] failures = await Task.WhenAll(Record.ExceptionAsync(() => store.ReadAsync(OldKey("a"))),
                Record.ExceptionAsync(() => store.PutAsync(OldKey("a"), "stray"u8.ToArray())));
            Assert.All(failures, failure => Assert.IsAssignableFrom<KeyValueException>(failure));
            return failures.Any(failure => failure!.Message.Contains("older than the cluster's formats"));
        });
        Assert.Null(await Store.GetAsync(OldKey("a")));
        await _cluster.KillSiloAsync(old);
    }

    [Fact]
    public async Task An_old_silo_is_removed_from_the_cluster()
    {
        await StartAsync();
        _isNextOld = true;
        Task<InProcessSiloHandle> starting = _cluster.StartAdditionalSiloAsync();
        var membership = _cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterMembershipService>();
        await Wait.UntilAsync(() => Task.FromResult(
            membership.CurrentSnapshot.Members.Values.Any(member => member.Status == SiloStatus.Dead)));
        // Its start may have ended before it was removed.
        if (await Record.ExceptionAsync(() => starting) is null) await _cluster.KillSiloAsync(await starting);
        Assert.Equal("OK", await _cluster.Client.GetGrain<IUserGrain>("a").Write(new User()));
    }

    [Fact]
    public async Task A_stray_old_row_neither_replaces_nor_revives_a_state()
    {
        await StartAsync();
        Assert.Equal("OK", await User("kept").Write(new User { Age = 1 }));
        foreach (string key in new[] { "kept", "deleted" }) await Store.PutAsync(OldKey(key), Row(age: 9));

        // A silo that has just started does not know yet that the move has ended.
        var fresh = new StateRows(Store, ProviderKeys.Part(_cluster.Options.ServiceId), () => Task.FromResult(true));
        Assert.Contains("\"Age\":1", Encoding.UTF8.GetString((await fresh.ReadAsync(Address("kept"), default))!.Value!.Value.Span));
        Assert.Null(await fresh.ReadAsync(Address("deleted"), default));
        await fresh.Layout.RequireMovedAsync(default);
        Assert.Null(await User("deleted").Read());
        Assert.DoesNotContain("deleted", await RunAsync("state list user"));
        Assert.Contains("\"Age\":1", await RunAsync("state get user kept"));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task An_imported_export_of_0_2_0_gets_new_keys_and_replaces_no_state()
    {
        await StartAsync();
        Assert.Equal("OK", await User("kept").Write(new User { Age = 1 }));
        foreach (string key in new[] { "kept", "imported" }) await Store.PutAsync(OldKey(key), Row(age: 9));
        string file = Path.Combine(Directory.CreateTempSubdirectory("old-").FullName, "export.tsv");
        await RunAsync($"export {file}");
        await Store.DeleteRangeAsync(KeyRange.Prefix(StateKind.OldRoot));

        // In an export of 0.3.0, which says that its move has ended, such rows are strays.
        await RunAsync($"import {file}");
        Assert.Null(await User("imported").Read());

        await File.WriteAllLinesAsync(file,
            (await File.ReadAllLinesAsync(file)).Where(line => line.Contains(StateKind.OldRoot)));
        await RunAsync($"import {file}");
        Assert.Equal((1, 9), ((await User("kept").Read())!.Age, (await User("imported").Read())!.Age));
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
    }

    [Fact]
    public async Task An_active_grain_still_writes_after_an_unchanged_export_is_imported()
    {
        await StartAsync();
        Assert.Equal("OK", await User("active").Write(new User { Age = 1 }));
        string file = Path.Combine(Directory.CreateTempSubdirectory("same-").FullName, "export.tsv");
        await RunAsync($"export {file}");

        await RunAsync($"import {file}");

        Assert.Equal("OK", await User("active").Write(new User { Age = 2 }));
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
    }

    private static byte[] Row(int age) => RecordHead.Inline(Encoding.UTF8.GetBytes($"{{\"Age\":{age}}}"), stamp: 1);

    private IUserGrain User(string key) => _cluster.Client.GetGrain<IUserGrain>(key);

    private Task<string> RunAsync(string line) => SharedCluster.RunAsync(_cluster.Client.ServiceProvider, line);

    private byte[] OldKey(string key) =>
        (Address(key) with { OldHash = GrainId.Create("user", key).GetUniformHashCode() }).OldRowKey;

    private StateAddress Address(string key) => _cluster.Silos[0].ServiceProvider.GetRequiredService<SiloStates>()
        .AddressOf("Default", new StateRecord(GrainId.Create("user", key), "profile"));

    private async Task StartAsync()
    {
        _cluster = SharedCluster.Build(1, silo =>
        {
            if (!_evicts || _isNextOld)
                silo.AddStoreServices().Services.Remove(silo.Services.Single(service =>
                    !service.IsKeyedService && service.ImplementationType == typeof(OldSiloEviction)));
            if (!_isNextOld) return;
            silo.Services.AddSingleton<IGrainPropertiesProvider>(_old).AddSingleton<IFatalErrorHandler>(_old)
                .PostConfigure<OrleansRaftOptions>(options =>
                    (options.StoresData, options.Client) = (false, new() { Timeout = TimeSpan.FromSeconds(5) }));
        }, _ => { });
        await _cluster.DeployAsync();
    }

    /// <summary>Shows the manifest of version 0.2.0, and keeps the tests' process alive when its silo is dead.</summary>
    private sealed class OldProgram : IGrainPropertiesProvider, IFatalErrorHandler
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            if (properties.ContainsKey(KnowsVersionsAttribute.Property)) properties[KnowsVersionsAttribute.Property] = "1";
        }

        public bool IsUnexpected(Exception exception) => false;

        public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
        {
        }
    }
}
