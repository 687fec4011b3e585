using Orleans.Raft.Extensions;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

public sealed class PatchedStateTests
{
    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_patched_state_equals_its_model()
    {
        for (int run = 0; run < Effort.Of(3, 200); run++) PatchRun.Run((Effort.Seed % 1_000_000) + 3 + run);
    }

    [Fact]
    public void A_silo_remembers_the_latest_rows_within_its_limit_and_forgets_one_whose_write_has_failed()
    {
        var written = new WrittenRows(limitBytes: 100_000);
        byte[] value = new byte[10_000];
        for (byte key = 0; key < 100; key++) written.Keep(written.Replace([key], 0, value, stamp: 1, out _), version: 7);

        Assert.False(IsPatched(99, version: 8));
        Assert.Equal([98, 97, 96, 95, 94, 93, 92, 91], Enumerable.Range(0, 99).Reverse().Where(key => IsPatched(key, version: 7)).ToArray());
        Assert.False(IsPatched(98, version: 7));

        bool IsPatched(int key, long version)
        {
            written.Replace([(byte)key], version, value, stamp: 2, out byte[]? patch);
            return patch is not null;
        }
    }
}
