using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;

namespace Orleans.Raft.OldData.Tests;

public interface IJournal : IGrainWithStringKey
{
    Task Add(string text);

    Task<string> Describe();
}

public sealed class Journal([FromKeyedServices("list")] IDurableList<string> list,
    [FromKeyedServices("map")] IDurableDictionary<string, int> map) : DurableGrain, IJournal
{
    public async Task Add(string text)
    {
        list.Add(text);
        map[text] = list.Count;
        await WriteStateAsync();
    }

    public Task<string> Describe() =>
        Task.FromResult($"{string.Join(' ', list)} {string.Join(' ', map.OrderBy(pair => pair.Value))}");
}

[GenerateSerializer]
public sealed record Appended(string Text);

public interface IEventLog : IGrainWithStringKey
{
    Task Add(string text);

    Task<string> Describe();
}

public sealed class EventLog : JournaledGrain<Note, Appended>, IEventLog
{
    public Task Add(string text)
    {
        RaiseEvent(new Appended(text));
        return ConfirmEvents();
    }

    public async Task<string> Describe() => $"{State.Text} at {Version}, from "
        + string.Join(' ', (await RetrieveConfirmedEvents(0, Version)).Select(stored => stored.Text));

    protected override void TransitionState(Note state, Appended @event) => state.Text += @event.Text;
}
