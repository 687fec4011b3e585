using Orleans.EventSourcing;

namespace Orleans.Raft.Providers.Tests;

public interface IMovedJournal : IGrainWithIntegerKey
{
    Task Raise();

    /// <summary>Returns why the grain cannot read its log.</summary>
    Task<string> AwaitIssue();
}

public sealed class MovedJournal : JournaledGrain<TextNote, string>, IMovedJournal
{
    private readonly TaskCompletionSource<string> _issue = new();

    /// <summary>The base class would wait for the log.</summary>
    public override Task OnActivateAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task Raise()
    {
        RaiseEvent("raised");
        return ConfirmEvents();
    }

    public Task<string> AwaitIssue() => _issue.Task;

    protected override void TransitionState(TextNote state, string @event) => state.Text = @event;

    protected override void OnConnectionIssue(ConnectionIssue issue) => _issue.TrySetResult($"{issue}");
}
