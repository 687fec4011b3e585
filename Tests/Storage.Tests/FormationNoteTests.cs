using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.Tests;

/// <summary>
/// Tests notes: extra data attached to the record of how the cluster was formed. A note must persist, and version 0.1.0
/// must not see it unless it is marked as binding.
/// </summary>
public sealed class FormationNoteTests
{
    private static readonly byte[] s_record = Content(200);

    private readonly Machine _machine = new(segmentBytes: 32 << 10);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_note_survives_segment_removal_and_shares_the_raw_record_only_if_binding(bool isBinding)
    {
        byte[] noted = FormationNote.Attach(Content(50), isBinding, s_record);
        _machine.Open();
        _machine.Run(() => _machine.Storage.WriteFormationAsync(noted).AsTask());
        RemovalTests.RunHot(_machine, _machine.OpenReplica(G1), 1, 200);
        Assert.DoesNotContain("log/00000001.log", _machine.Disk.Files);
        _machine.Reopen();
        Assert.Equal(noted, _machine.Storage.Formation!.Value.ToArray());
        // The search returns a single raw log record, which is also what version 0.1.0 reads.
        Assert.Equal(isBinding ? noted : s_record, await NodeStorage.FindFormationAsync(_machine.Disk));
    }

    [Fact]
    public void Rewriting_the_record_without_a_note_drops_the_earlier_note()
    {
        byte[] noted = FormationNote.Attach(Content(50), isBinding: false, s_record);
        _machine.Open();
        _machine.Run(() => _machine.Storage.WriteFormationAsync(noted).AsTask());
        _machine.Run(() => _machine.Storage.RewriteFormationAsync(s_record).AsTask());
        _machine.Reopen();
        Assert.Equal(s_record, _machine.Storage.Formation!.Value.ToArray());
    }
}
