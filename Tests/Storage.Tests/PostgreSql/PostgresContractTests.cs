using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>
/// Runs the storage contract tests on a real server. xUnit cannot skip those tests at run time, so they are called from
/// a wrapper test that is skipped if no server is available.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class PostgresContractTests(PostgresFixture fixture) : IClassFixture<PostgresFixture>
{
    private sealed class OnServer(StorageMachine machine) : StorageContract(machine);

    public static TheoryData<string> Tests => [.. typeof(StorageContract).GetMethods()
        .Where(method => method.IsDefined(typeof(FactAttribute), inherit: true)
            && method.GetParameters().Length == 0).Select(method => method.Name)];

    [PostgresTheory]
    [MemberData(nameof(Tests))]
    public async Task The_contract_of_every_storage_holds_on_a_server(string test)
    {
        PostgresMachine machine = await fixture.MakeSlotBesideOthersAsync();
        var contract = new OnServer(machine);
        typeof(StorageContract).GetMethod(test)!.CreateDelegate<Action>(contract)();
        if (machine.Storage is { } storage) await storage.DisposeAsync();
    }

    [Fact]
    public void The_tests_of_the_contract_are_found() => Assert.True(Tests.Count > 15, $"only {Tests.Count} tests");
}
