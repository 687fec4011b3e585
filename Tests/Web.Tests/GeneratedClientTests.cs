using System.Diagnostics;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Web.Tests;

/// <summary>Generates clients from the OpenAPI document, and runs the programs of <c>Clients</c> with them.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class GeneratedClientTests : IAsyncLifetime
{
    private const string Expected = """
        read open
        412 Mismatch not-written
        scan am9icy8A/w===odd jobs/7=open
        version matches
        committed 2
        412 Mismatch not-written
        event: start
        split planned
        nodes 3
        groups 2
        slices of 2000
        metrics show

        """;

    private static readonly TimeSpan LongestStep = TimeSpan.FromMinutes(10);

    private readonly string _directory = Directory.CreateTempSubdirectory("orleans-raft-web-").FullName;
    private readonly EmbeddedSite _site = new();

    public async Task InitializeAsync()
    {
        await _site.InitializeAsync();
        await File.WriteAllBytesAsync(PathOf("api.json"), (await _site.Api.SendAsync("GET /v1/openapi.json")).Bytes);
    }

    public async Task DisposeAsync()
    {
        await _site.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [ProgramFact("dotnet")]
    public async Task A_client_from_NSwag_runs_the_examples_of_the_manual_with_either_JSON_library()
    {
        Copy("Examples.cs");
        await File.WriteAllTextAsync(PathOf("Examples.csproj"), """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Newtonsoft.Json" Version="13.0.3" />
              </ItemGroup>
            </Project>
            """);
        await RunAsync("dotnet", "tool install NSwag.ConsoleCore --version 14.8.0 --tool-path .tools");
        foreach (string library in new[] { "NewtonsoftJson", "SystemTextJson" })
        {
            await RunAsync(PathOf(".tools/nswag"), "openapi2csclient /input:api.json /output:Client.cs "
                + $"/namespace:Store /className:StoreClient /jsonLibrary:{library}");
            await RunAsync("dotnet", "build -o bin/out --disable-build-servers");
            Assert.Equal(Expected, await RunAsync("dotnet", $"bin/out/Examples.dll {_site.Api.Address}"));
        }
    }

    [ProgramFact("npm")]
    public async Task A_client_from_openapi_typescript_runs_the_examples_of_the_manual()
    {
        Copy("examples.mts");
        await File.WriteAllTextAsync(PathOf("package.json"), """{"private": true}""");
        await RunAsync("npm", "install --no-audit --no-fund --ignore-scripts "
            + "openapi-typescript@7.13.0 openapi-fetch@0.17.0 typescript@5.9.3");
        await RunAsync("npx", "--no-install openapi-typescript api.json -o api.d.ts");
        await RunAsync("npx", "--no-install tsc --strict --target es2022 --module nodenext examples.mts");
        Assert.Equal(Expected, await RunAsync("node", $"examples.mjs {_site.Api.Address}"));
    }

    private string PathOf(string file) => Path.Combine(_directory, file);

    private void Copy(string file) =>
        File.Copy(Path.Combine(ProgramFiles.Repository!, "Tests/Web.Tests/Clients", file), PathOf(file));

    private async Task<string> RunAsync(string program, string arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            string[] texts = await Task.WhenAll(
                process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()).WaitAsync(LongestStep);
            await process.WaitForExitAsync();
            Assert.True(process.ExitCode == 0, $"{program} {arguments}\n{string.Concat(texts)}");
            return texts[0].ReplaceLineEndings("\n");
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
