using System.Globalization;
using System.Reflection;
using Xunit.Abstractions;

namespace Orleans.Raft.Testing;

/// <summary>
/// Runs a suite for <c>./test</c>. This needs one process, where <c>dotnet test</c> needs three. xunit's console runner cannot
/// be used: it loads the suite twice, and Orleans then refuses the second copy of each grain class.
/// </summary>
public static class SuiteRun
{
    /// <param name="arguments">The tiers, separated by commas, and optionally parts of the tests' names. A minus excludes a part.</param>
    /// <returns>Whether no test has failed.</returns>
    public static bool Run(Assembly suite, string[] arguments)
    {
        if (arguments is ["--body", var token]) return RunBody(suite, int.Parse(token, CultureInfo.InvariantCulture));
        (string[] tiers, string[] names) = arguments is [var first, .. var rest] ? (first.Split(','), rest) : ([Tier.First], []);
        string name = suite.GetName().Name!["Orleans.Raft.".Length..];
        var report = new SuiteReport(name, Console.Out);
        // The programs and hosts that tests run in this process would drown the report.
        Console.SetOut(new StreamWriter(Path.Combine(AppContext.BaseDirectory, "console.txt")) { AutoFlush = true });
        Console.SetError(Console.Out);
        var options = new Options();
        // Listing the rows of theories is slow, and only a share of the simulator's hunts needs it.
        options.SetValue("xunit.discovery.PreEnumerateTheories", (bool?)(name == "Simulation.Tests"));
        var framework = new SuiteFramework(report);
        framework.GetDiscoverer(Xunit.Sdk.Reflector.Wrap(suite)).Find(includeSourceInformation: false, report, options);
        string[] wanted = [.. names.Where(part => part is not ['-', ..])], unwanted = [.. names.Except(wanted).Select(part => part[1..])];
        ITestCase[] tests = [.. report.WaitForDiscovery()
            .Where(test => (wanted is [] || wanted.Any(test.DisplayName.Contains)) && !unwanted.Any(test.DisplayName.Contains))];
        ITestCase[] chosen = Tier.Select(tests, test => test.Traits.GetValueOrDefault(Tier.Name, []), tiers, Effort.Seed);
        if (tests is []) report.Fail("discovery", "No test was found.");
        framework.GetExecutor(suite.GetName()).RunTests(chosen, report, options);
        return report.WaitForEnd(chosen.Length, left: tests.Length - chosen.Length);
    }

    /// <summary>Runs the body of a test that needs a process of its own.</summary>
    /// <param name="token">The metadata token of a static lambda that returns a task.</param>
    private static bool RunBody(Assembly suite, int token)
    {
        MethodBase body = suite.ManifestModule.ResolveMethod(token)!;
        Processes.TestLog log = HostLogs.Collect();
        Task run = Task.Run(() => (Task)body.Invoke(Activator.CreateInstance(body.DeclaringType!), null)!);
        Task.WaitAny(run);
        Console.WriteLine(run.IsCompletedSuccessfully ? "The body has ended." : $"{run.Status}: {run.Exception}\n{log}");
        return run.IsCompletedSuccessfully;
    }

    /// <summary>Options that are not set keep xunit's defaults.</summary>
    private sealed class Options : ITestFrameworkDiscoveryOptions, ITestFrameworkExecutionOptions
    {
        private readonly Dictionary<string, object?> _values = [];

        public TValue GetValue<TValue>(string name) => _values.TryGetValue(name, out object? value) ? (TValue)value! : default!;

        public void SetValue<TValue>(string name, TValue value) => _values[name] = value;
    }
}
