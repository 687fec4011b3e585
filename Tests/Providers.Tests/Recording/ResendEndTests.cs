using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A resend has the rows 10 to 20, and began after one loss. The reader has passed them all.</summary>
[Collection(nameof(RecordingCluster))]
public sealed class ResendEndTests(RecordingCluster cluster)
{
    private readonly FeedStream _feed = new(ProviderCluster.NewName(), "feed", Queue: 3);

    private QueueRowKeys Keys => _feed.KeysIn(cluster.Rows.Service);

    [Theory]
    [InlineData(1, 20, true)]
    [InlineData(2, 9, true)]
    [InlineData(2, 10, false)]
    public async Task A_resend_that_may_have_lost_events_continues_without_an_end(int losses, int removed, bool ends) =>
        Assert.Equal((true, ends), await AdvanceAsync(losses, removed));

    [Theory]
    [InlineData("feed", 9, true)]
    [InlineData("other", 10, true)]
    [InlineData("feed", 10, false)]
    [InlineData("feed", 21, false)]
    public async Task The_end_waits_for_the_dead_letters_of_the_resend(string stream, int sequence, bool ends)
    {
        byte[] key = ProviderKeys.Encode(Keys.DeadLetters + await AddLetterAsync(stream, sequence));

        Assert.Equal((ends, ends), await AdvanceAsync());
        await cluster.Store.DeleteAsync(key);
        Assert.Equal((true, true), await AdvanceAsync());
    }

    [Theory]
    [InlineData("feed", 9, "discard", true)]
    [InlineData("other", 10, "discard", true)]
    [InlineData("feed", 10, "discard", false)]
    [InlineData("feed", 10, "republish", false)]
    [InlineData("feed", 10, "resend", true)]
    public async Task A_resend_begins_again_if_a_subscriber_may_never_get_one_of_its_letters(
        string stream, int sequence, string action, bool ends)
    {
        var letters = new ResentLetters(cluster.Store, Keys);
        string id = await AddLetterAsync(stream, sequence);
        if (action != "discard") await letters.SendAsync(id, toAll: action == "republish", default);
        await letters.DeleteAsync(id, isSettled: action != "discard", default);
        await letters.DeleteAsync(await AddLetterAsync(stream, 1), isSettled: false, default);

        Assert.Equal((true, ends), await AdvanceAsync());
    }

    private async Task<string> AddLetterAsync(string stream, int sequence)
    {
        string id = $"{DeadLetterRow.IdPrefixOf(_feed.Queue, sequence)}0-a";
        byte[] row = new EventRow(FeedStream.NameOf(stream), DateTimeOffset.UnixEpoch, [], [new byte[1]]).Encode();
        await cluster.Store.PutAsync(ProviderKeys.Encode(Keys.DeadLetters + id),
            new DeadLetterRow(stream, "a", DateTimeOffset.UnixEpoch, "", row).Encode());
        return id;
    }

    private async Task<(bool Advances, bool Ends)> AdvanceAsync(int losses = 1, int removed = 0)
    {
        var reader = ReaderRecord.Empty with { Indexed = new(30, 0), Removed = new(removed, 0), Losses = losses };
        await cluster.Store.PutAsync(Keys.Reader, RecordHead.Inline(reader.Encode(), stamp: 1));
        var place = new ResendPlace(ResendPlace.End, First: 10, Losses: 1, Written: 0, Last: 20);
        var resend = new ExistingStates(cluster.Rows, new("class", _feed), new("kind", 1) { SentThrough = $"{place}" });
        bool ends = false;
        bool advances = await resend.TryAdvanceAsync(_ => Task.FromResult(ends = true), default);
        return (advances, ends);
    }
}
