using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>All commands.</summary>
internal static class BenchCommands
{
    public static RootCommand Create(BenchOptions options) =>
        new("Measures Orleans.Raft, its parts and the disk, and compares it with other stores. Use a release build.")
    {
        FlushCommand.Create(options),
        CoreCommand.Create(options),
        MapCommand.Create(options),
        LogCommand.Create(options),
        EmbeddedCommand.Create(options),
        MemoryCommand.Create(options),
        MemoryCommand.CreateStep(options),
        HeapCommands.CreateHeap(options),
        HeapCommands.CreateChurn(options),
        GrainStateCommand.CreateStep<MemorySilo>(MemorySilo.StepName, (silo, token) => silo.RunAsync(token)),
        GroupsCommand.Create(options),
        GroupsCommand.CreateStep(options),
        ScaleCommand.Create(options),
        BucketCommand.Create(options),
        PostgreSqlCommand.Create(options),
        OrleansCommand.Create(options),
        RealSizeCommand.Create(options),
        GrainStateCommand.Create(options),
        GrainStateCommand.CreateStep<ApplicationSilo>(ApplicationSilo.StepName, (silo, token) => silo.RunAsync(token)),
        GrainStateCommand.CreateStep<CartSilo>(CartSilo.StepName, (silo, token) => silo.RunAsync(token)),
        TransfersCommand.Create(options),
        GrainStateCommand.CreateStep<TransferSilo>(TransferSilo.StepName, (silo, token) => silo.RunAsync(token)),
        CollectionsCommand.Create(options),
        GrainStateCommand.CreateStep<LedgerSilo>(LedgerSilo.StepName, (silo, token) => silo.RunAsync(token)),
        CostsCommand.Create(options),
        OverloadCommand.Create(options),
        StreamsCommand.Create(options),
        StatesCommand.Create(options),
        FeedCommand.Create(options),
        ViewCommand.Create(options),
        JsonCommand.Create(options),
        StoreCommands.CreateTransactions(options),
        ContentionCommand.Create(options),
        StoreCommands.CreateWatch(options),
        StoreCommands.CreateExpiry(options),
        RangeCommand.Create(options),
        PausesCommand.Create(options),
        EtcdCommand.Create(options),
        new RivalsCommand(options).Create(),
        new LargeStoreCommand(options).Create(),
        new SteadyCommand(options).Create(),
        StartCommand.Create(options),
        FiguresCommand.Create(options),
    };
}
