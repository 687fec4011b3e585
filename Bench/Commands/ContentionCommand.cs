using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures many callers of one key on running silos.</summary>
internal static class ContentionCommand
{
    private enum Load { Tickets, Counter, Line }

    public static Command Create(BenchOptions options)
    {
        var load = new Argument<Load>("load")
        {
            Description = "Tickets: 300 buyers take 200 tickets by callbacks. Counter: 256 callers of a counter with "
                + "and without bounds. Line: 3 and 100 callers of one locked key.",
        };
        var gateways = new Option<string>("--gateways") { Description = "The gateways of the silos.", Required = true };
        var postgres = new Option<string?>("--postgresql")
        {
            Description = "For Counter, PostgreSQL's endpoints: host:port,... (the primary, then its standby).",
        };
        var roundTrips = new Option<int[]>("--round-trips")
        {
            Description = "For Line, the milliseconds that are added to each request.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [0, 20, 200],
        };
        var command = new Command("contention", "Many callers of one key, on running silos with several groups.")
        {
            load, gateways, postgres, roundTrips, options.Seconds, options.WarmUp, options.Runs,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            (string silos, int runs) = (parsed.GetValue(gateways)!, parsed.GetValue(options.Runs));
            var plan = new LoadPlan(Clients: 256, TimeSpan.FromSeconds(parsed.GetValue(options.Seconds)),
                TimeSpan.FromSeconds(parsed.GetValue(options.WarmUp)), Keys: 1000, ValueBytes: 0, Seed: 1);
            if (parsed.GetValue(load) == Load.Tickets)
                return await TicketSale.RunAsync(silos, runs, cancellation) ? 0 : 1;
            await using SiloClient client = await SiloClient.ConnectAsync(silos, cancellation);
            using PostgresContender? rival = parsed.GetValue(postgres) is { } list
                ? new PostgresContender(EndpointList.Parse(postgres.Name, list), rowsMax: 1)
                : null;
            var table = new LoadTable();
            for (int run = 0; run < runs; run++)
            {
                await (parsed.GetValue(load) == Load.Counter
                    ? OneKeyLoad.CountAsync(client, rival, plan, table, cancellation)
                    : OneKeyLoad.LockAsync(client.Silos, parsed.GetValue(roundTrips)!, plan, table, cancellation));
            }
            table.Write(Console.Out);
            return 0;
        });
        return command;
    }
}
