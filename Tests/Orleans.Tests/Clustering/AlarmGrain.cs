using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Orleans.Tests;

public interface IAlarmGrain : IGrainWithIntegerKey
{
    /// <summary>Stores the text, and registers a reminder that rings the silo's <see cref="AlarmBell"/>.</summary>
    Task Arm(string text);

    Task<string> Read();
}

public sealed class AlarmGrain([PersistentState("alarm")] IPersistentState<List<string>> alarm) : Grain, IAlarmGrain, IRemindable
{
    public static readonly TimeSpan Period = TimeSpan.FromMilliseconds(200);

    public async Task Arm(string text)
    {
        alarm.State = [text];
        await alarm.WriteStateAsync();
        await this.RegisterOrUpdateReminder("ring", TimeSpan.Zero, Period);
    }

    public Task<string> Read() => Task.FromResult(string.Concat(alarm.State));

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        ServiceProvider.GetRequiredService<AlarmBell>().HasRung = true;
        return Task.CompletedTask;
    }
}

/// <summary>Shows what the application has done on one silo.</summary>
public sealed class AlarmBell
{
    public bool HasRung { get; set; }

    public bool HasStarted { get; set; }
}
