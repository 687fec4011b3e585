namespace Orleans.Raft.Fuzz;

/// <summary>Everything that reads bytes or text from outside and needs no Orleans.</summary>
internal static class Targets
{
    public static IReadOnlyList<FuzzTarget> All { get; } =
    [
        new FrameTarget(), new FrameIntakeTarget(),
        new FormationMessageTarget(), new FormationRecordTarget(), new FolderMemoryTarget(), new FormationPlanTarget(),
        new FormationIntakeTarget(), new DescriptorTarget(), new ConfigurationTarget(),
        new LimitsTarget(), new ControlFrameTarget(isOld: false), new ControlFrameTarget(isOld: true),
        new AdministrationRequestTarget(),
        new OperationTarget(), new CommandBatchTarget(), new ReadBatchTarget(), new AnswerBatchTarget(),
        new FillAnswerTarget(), new CountAheadTarget(), new RoomRequestTarget(), new PatchTarget(), new RangeStampTarget(),
        new LockWaitTarget(), new ApplyTarget(), new ClientAnswerTarget(), new SnapshotContentTarget(),
        new CheckpointFileTarget(), new CheckpointHeaderTarget(), new EngineRowTarget(),
        new BackupFileTarget(), new BackupTextTarget(),
        new FileHeaderTarget(), new LogRecordsTarget(), new StorageTarget(),
        new ShellWordsTarget(), new ShellLinesTarget(), new LineReaderTarget(),
        new ShellCompletionTarget(), new ShellJsonTarget(), new HttpInputTarget(), new MomentTarget(),
        new TsvTarget(), new NdjsonTarget(), new CsvFileTarget(), new JsonFileTarget(),
        new EmbeddedOptionsTarget(), new LedgerOptionsTarget(), new ChaosOptionsTarget(), new FuzzOptionsTarget(),
        new BenchOptionsTarget(), new EtcdAnswerTarget(),
    ];
}
