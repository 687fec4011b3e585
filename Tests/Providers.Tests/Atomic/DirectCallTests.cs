using System.Collections.Immutable;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;
using Orleans.Raft.Analyzers;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Gives the same classes to the analyser and to the check of a silo's start.</summary>
public sealed class DirectCallTests
{
    private const string Timer = "TimeSpan.Zero, TimeSpan.Zero";

    private static readonly MetadataReference[] s_references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => Path.GetFileName(file).Split('.')[0] is "System" or "Orleans")
            .Where(file => !file.EndsWith("Tests.dll", StringComparison.Ordinal))
            .Select(file => MetadataReference.CreateFromFile(file)),
    ];

    [Theory]
    [InlineData("public Task Plain() => Withdraw(1);")]
    [InlineData("public async Task Plain() { await Task.Yield(); await this.Withdraw(1); }")]
    [InlineData($"public void Plain() => this.RegisterGrainTimer(() => Withdraw(1), {Timer});")]
    [InlineData($"public void Plain(int fee) => this.RegisterGrainTimer(async () => await Withdraw(fee), {Timer});")]
    [InlineData($"public void Plain() => this.RegisterGrainTimer(Withdraw, 1, {Timer});")]
    [InlineData("public Task Plain() => Helper(); private async Task Helper() => await Withdraw(1);")]
    [InlineData("public Task Plain() { return Local(); Task Local() => Withdraw(1); }")]
    [InlineData("public override Task OnActivateAsync(System.Threading.CancellationToken token) => Withdraw(1);")]
    public async Task The_compiler_and_the_start_refuse_a_direct_call_from_code_that_is_not_atomic(string members) =>
        Assert.Equal((true, true), await CheckAsync(members));

    [Theory]
    [InlineData(
        $"public override Task Close() {{ this.RegisterGrainTimer(() => Withdraw(1), {Timer}); return Withdraw(1); }}")]
    [InlineData("public async Task Plain() { await this.RunAtomicAsync(() => Withdraw(1)); await Withdraw(1); }")]
    [InlineData("public Task Plain() => ((IAccount)this).Withdraw(1);")]
    [InlineData("public interface IFees : IAccount { Task Charge() => Withdraw(1); }")]
    [InlineData("public static class Other { public static Task Charge(Account account) => account.Withdraw(1); }")]
    public async Task The_compiler_also_refuses_what_the_start_cannot_see(string members) =>
        Assert.Equal((true, false), await CheckAsync(members));

    [Theory]
    [InlineData("public override Task Close() => Withdraw(1);")]
    [InlineData(
        "public override async Task Close() { await base.Close(); await Task.WhenAll(new[] { 1 }.Select(Withdraw)); }")]
    [InlineData("public override Task Close() => Help(2); Task Help(int n) => n > 0 ? Help(n - 1) : Withdraw(1);")]
    [InlineData("public Task Plain() => this.RunAtomicAsync(Close);")]
    [InlineData(
        "public Task Plain() => this.RunAtomicAsync(Helper); private async Task Helper() => await Withdraw(1);")]
    [InlineData(
        $"public void Plain() => this.RegisterGrainTimer(() => this.RunAtomicAsync(() => Withdraw(1)), {Timer});")]
    [InlineData("public Task Plain() => GrainFactory.GetGrain<IAccount>(\"other\").Withdraw(1);")]
    [InlineData("public Task Plain() => this.AsReference<IAccount>().Withdraw(1);")]
    public async Task Atomic_code_may_call_an_atomic_method_directly(string members) =>
        Assert.Equal((false, false), await CheckAsync(members));

    private static async Task<(bool CompilerRefuses, bool StartRefuses)> CheckAsync(string members)
    {
        string source = $$"""
            using System;
            using System.Linq;
            using System.Threading.Tasks;
            using Orleans;
            using Orleans.Raft.Grains.Interfaces;

            public interface IAccount : IGrainWithStringKey
            {
                [Atomic] Task<int> Withdraw(int amount);
                [Atomic] Task Close();
            }

            public abstract class Base<T> : Grain, IAccount
            {
                public Task<int> Withdraw(int amount) => Task.FromResult(amount);
                public virtual Task Close() => Task.CompletedTask;
            }

            public sealed class Account : Base<int> { {{members}} }
            """;
        var compilation = CSharpCompilation.Create(
            "Accounts", [CSharpSyntaxTree.ParseText(source)], s_references, new(OutputKind.DynamicallyLinkedLibrary));
        using var image = new MemoryStream();
        Assert.DoesNotContain(compilation.Emit(image).Diagnostics, found => found.Severity == DiagnosticSeverity.Error);
        ImmutableArray<Diagnostic> refusals =
            await compilation.WithAnalyzers([new DirectCallAnalyzer()]).GetAnalyzerDiagnosticsAsync();
        Assert.All(refusals, refusal => Assert.Equal("ORLEANSRAFT001", refusal.Id));

        image.Position = 0;
        Type grain = new AssemblyLoadContext("Accounts").LoadFromStream(image).GetType("Account")!;
        var atomic =
            grain.GetInterface("IAccount")!.GetMethods().Where(one => one.IsDefined(typeof(AtomicAttribute), false));
        return (refusals.Length == 1, DirectCalls.Find(grain, atomic) is not null);
    }
}
