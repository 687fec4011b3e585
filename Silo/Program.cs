using System.CommandLine;
using Microsoft.Extensions.Configuration;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Silo;
using Orleans.Raft.Storage.PostgreSql;

var arguments = new SiloArguments();
arguments.Root.SetAction((parsed, _) =>
{
    if (TryConfigure(parsed) is not { } configuration) return Task.FromResult(SiloRun.BadStart);
    return SiloSettings.Read(configuration, out IReadOnlyList<string> problems) is { } settings
        ? new SiloRun(settings, configuration).RunAsync()
        : Task.FromResult(StrictCommandLine.Refuse(string.Join(" ", problems)));
});
arguments.InitDatabase.SetAction(async (parsed, cancellation) =>
{
    if (TryConfigure(parsed) is not { } configuration) return SiloRun.BadStart;
    var reader = new SettingsReader(configuration);
    string? database = reader.ReadDatabase();
    IReadOnlyList<Slot>? slots = reader.ReadSlots();
    if (database is null || reader.Problems.Count > 0)
        return StrictCommandLine.Refuse(string.Join(" ", reader.Problems));
    return await WithDatabaseAsync(async () =>
    {
        Console.WriteLine(await new ClusterDatabase(database).PrepareAsync(cancellation));
        await foreach (string done in new SlotDatabases(slots ?? []).PrepareAsync()) Console.WriteLine(done);
    });
});
arguments.AcceptDatabase.SetAction((parsed, _) =>
{
    if (TryConfigure(parsed) is not { } configuration) return Task.FromResult(SiloRun.BadStart);
    var reader = new SettingsReader(configuration);
    IReadOnlyList<Slot>? slots = reader.ReadSlots();
    if (reader.Problems.Count > 0) return Task.FromResult(StrictCommandLine.Refuse(string.Join(" ", reader.Problems)));
    return WithDatabaseAsync(async () => Console.WriteLine(
        await new SlotDatabases(slots ?? []).AcceptAsync(parsed.GetValue(arguments.SlotToAccept)!)));
});
// The silo handles signals itself, because an orderly stop takes longer than the command-line parser would wait.
return await StrictCommandLine.RunAsync(arguments.Root, args,
    new InvocationConfiguration { ProcessTerminationTimeout = null });

static async Task<int> WithDatabaseAsync(Func<Task> work)
{
    try
    {
        await work();
        return 0;
    }
    catch (Exception failure) when (failure is ClusterDatabaseException or DatabaseException or ArgumentException)
    {
        return SiloRun.Refuse("Database", failure.Message);
    }
}

// Returns null after it has said why the file of settings cannot be read.
IConfigurationRoot? TryConfigure(ParseResult parsed)
{
    string file = Path.Combine(AppContext.BaseDirectory, "appsettings.json");
    try
    {
        return new ConfigurationBuilder().AddJsonFile(file, optional: true, reloadOnChange: false)
            .AddEnvironmentVariables().AddInMemoryCollection(arguments.Read(parsed)).Build();
    }
    catch (Exception failure) when (failure is InvalidDataException or IOException or UnauthorizedAccessException)
    {
        StrictCommandLine.Refuse($"{file} cannot be read: {failure.GetBaseException().Message}");
        return null;
    }
}
