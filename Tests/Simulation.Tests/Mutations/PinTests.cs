using Orleans.Raft.Core;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Mutations;

public sealed class PinTests
{
    [Fact]
    public void Every_coverage_and_every_bug_that_is_found_often_has_a_pin()
    {
        var pins = PinFile.Open();
        Assert.All(Coverage.All, coverage => Assert.NotEmpty(pins.Of(coverage)));
        Assert.All<string>(SimulatorMutations.OftenFound, bug => pins.Of(Enum.Parse<FaultPoint>(bug)));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_stale_pin_names_the_renewing_command_and_its_search_ends()
    {
        var pin = new Pin(SimulatorCommand.ReadRun("--seconds 0.1 --nodes 3 --groups 1 --features none --bug TornTailKept"), "no such finding");
        List<string> told = [];
        Assert.Null(pin.Hunt(pin.Options.Duration, told.Add));
        Assert.Matches("^Warning: seed 1 no longer finds TornTailKept.* --renew-pins$", Assert.Single(told));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void A_renewal_replaces_only_the_stale_pins()
    {
        Coverage stale = new("stale", Features.Streams, ["deliveries"]);
        string path = Path.GetTempFileName();
        File.WriteAllLines(path, ["--seed 77 --seconds 3 --bug ApplySkipsEntry", "--seed 78 --seconds 1 --features none # stale"]);
        Assert.True(new PinFile(path).Renew([stale], TextWriter.Null));
        var renewed = new PinFile(path);
        File.Delete(path);
        Assert.Equal(77UL, renewed.Of(FaultPoint.ApplySkipsEntry).Options.Seed);
        Assert.True(Assert.Single(renewed.Of(stale)).Options.Has(Features.Streams));
    }
}
