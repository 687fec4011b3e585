namespace Orleans.Raft.Orleans.Tests;

/// <summary>Names that the previous release or stored data depends on. These types must not move.</summary>
public sealed class FixedNameTests
{
    /// <summary>Orleans addresses a grain service by a hash of its namespace, name and assembly.</summary>
    [Theory]
    [InlineData("Orleans.Raft.Grains.ISiloTransport, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Server.IServingPeer, Orleans.Raft.Server")]
    [InlineData("Orleans.Raft.Server.ISiloGreeting, Orleans.Raft.Server")]
    public void A_grain_service_keeps_its_address(string name) => AssertExists(name);

    /// <summary>Silos and clients compare these names in each other's manifests.</summary>
    [Theory]
    [InlineData("Orleans.Raft.Grains.KvGrain, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.RaftPeerGrain, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.RouterGrain, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SiloKeyPlacement, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SiloNamePlacement, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SlotRegistryGrain, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.WatchGrain, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Server.ImpliedStatePlacement, Orleans.Raft.Server")]
    [InlineData("Orleans.Raft.Server.StatePlacement, Orleans.Raft.Server")]
    [InlineData("Orleans.Raft.Server.StatesGrain, Orleans.Raft.Server")]
    public void A_class_in_the_manifest_keeps_its_name(string name) => AssertExists(name);

    /// <summary>JSON stores these names as <c>$type</c>, also in an application's own database.</summary>
    [Theory]
    [InlineData("Orleans.Raft.Grains.Interfaces.KvRange, Orleans.Raft.Grains.Interfaces")]
    [InlineData("Orleans.Raft.Grains.SlotHolder, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SlotRegistryState, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SlotRow, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Grains.SlotTable, Orleans.Raft.Grains")]
    [InlineData("Orleans.Raft.Server.TransactionalRecord, Orleans.Raft.Server")]
    [InlineData("Orleans.Raft.Streaming.StreamToken, Orleans.Raft.Streaming")]
    public void A_stored_type_keeps_its_name(string name) => AssertExists(name);

    [Theory]
    [InlineData("Orleans.Raft.KeyValue.AccessDeniedException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.AdministrationRefusedException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.ConflictException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.CounterException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.DiskFullException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.FormationException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.KeyValueArgumentException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.KeyValueException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.MemoryFullException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.OutcomeUnknownException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.StoreFullException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.UnavailableException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.UpgradeNeededException, Orleans.Raft.KeyValue")]
    [InlineData("Orleans.Raft.KeyValue.ValueLimitException, Orleans.Raft.KeyValue")]
    public void An_exception_that_travels_by_name_keeps_its_name(string name) => AssertExists(name);

    private static void AssertExists(string name) => Assert.NotNull(Type.GetType(name));
}
