using System.CommandLine;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Simulator;

try
{
    return await StrictCommandLine.RunAsync(new SimulatorCommand().Root, args,
        new InvocationConfiguration { EnableDefaultExceptionHandler = false });
}
catch (FormatException problem)
{
    return StrictCommandLine.Refuse(problem.Message);
}
