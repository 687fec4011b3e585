using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Coordination;

/// <summary>Tracks the members of a room. A member that stops announcing itself is removed.</summary>
public sealed class Presence(IKeyValueStore store, string room)
{
    /// <summary>Announces a member for the given time. Members call this three times within that time.</summary>
    public Task EnterAsync(string member, TimeSpan time) => store.PutAsync($"{room}/{member}", "", time);

    public Task LeaveAsync(string member) => store.DeleteAsync($"{room}/{member}");

    public async Task<IReadOnlyList<string>> GetMembersAsync()
    {
        var members = new List<string>();
        await foreach (KeyValueEntry row in store.ScanAsync(KeyRange.Prefix($"{room}/")))
            members.Add(Encoding.UTF8.GetString(row.Key.Span)[(room.Length + 1)..]);
        return members;
    }
}
