using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Deletes the rows of the entries that clears have removed from collections.</summary>
internal sealed class ClearedEntriesJob(SiloStates states, IOptions<GrainTypeOptions> grains)
    : StateJob("collections", states)
{
    public override bool IsNeeded => grains.Value.Classes.SelectMany(DeclaredCollection.AllOf)
        .Any(declared => States.Storages.Contains(declared.Storage));

    public override async Task RunAsync(CancellationToken token)
    {
        Pause = TimeSpan.FromSeconds(3);
        var cleared = new ClearedEntries(Rows.Store, Rows.Service);
        if (await cleared.HasAnyAsync(token))
            await TryAloneAsync(Name, holding => cleared.DeleteAsync(cleared.All, holding), token);
    }
}
