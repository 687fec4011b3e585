[assembly: TestFramework("Orleans.Raft.Testing.SuiteFramework", "Orleans.Raft.Testing")]

namespace Orleans.Raft.Testing;

/// <summary>The entry point of every suite. Exit code 3 tells failed tests from a process that could not run.</summary>
file static class SuiteProgram
{
    // A thread that a failed test has left behind must not keep the process alive.
    private static void Main(string[] arguments) => Environment.Exit(SuiteRun.Run(typeof(SuiteProgram).Assembly, arguments) ? 0 : 3);
}
