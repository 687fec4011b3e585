using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The keys of Data Protection, and texts that only they can decrypt.</summary>
internal sealed class ProtectedTexts() : ApplicationPart("0.7.0")
{
    public override void Configure(ISiloBuilder silo) =>
        silo.Services.AddDataProtection().SetApplicationName("sample").PersistKeysToOrleansRaft();

    public override Task WriteAsync(IServiceProvider silo, string round) =>
        silo.GetRequiredService<IKeyValueStore>().PutAsync($"secret/{round}", Protector(silo).Protect(round));

    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines)
    {
        foreach (string round in Rounds)
        {
            string? secret = await silo.GetRequiredService<IKeyValueStore>().GetTextAsync($"secret/{round}");
            lines.Add($"secret {round} = {Protector(silo).Unprotect(secret!)}");
        }
    }

    private static IDataProtector Protector(IServiceProvider silo) => silo.GetDataProtector("texts");
}
