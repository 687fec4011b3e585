using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>Large rows that do not compress. Overwriting them keeps the engines busy.</summary>
internal sealed class Ballast(IKeyValueStore store)
{
    private const int Rows = 120;
    private const int ValueBytes = 64 << 10;

    // Write N goes to row N modulo the number of rows, and its value follows from N.
    private int _acknowledged;

    /// <summary>Writes one row after the other until a task has ended.</summary>
    public async Task WriteDuringAsync(Task task, CancellationToken cancellation)
    {
        while (!task.IsCompleted) await WriteNextAsync(cancellation);
        await task;
    }

    /// <summary>Writes every row once.</summary>
    public async Task WriteAllAsync(CancellationToken cancellation)
    {
        for (int i = 0; i < Rows; i++) await WriteNextAsync(cancellation);
    }

    /// <exception cref="ChaosException">A row does not hold its last acknowledged write.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        for (int write = Math.Max(0, _acknowledged - Rows); write < _acknowledged; write++)
        {
            ReadOnlyMemory<byte>? value = null;
            await RepeatAsync(async () => value = await store.GetAsync(KeyOf(write), default, cancellation), cancellation);
            if (value?.Span.SequenceEqual(ValueOf(write)) != true)
                throw new ChaosException($"the acknowledged write {write} of the ballast is lost");
        }
    }

    private static byte[] KeyOf(int write) => Encoding.UTF8.GetBytes(
        $"{Keys.FirstCharacters[write % Rows % Keys.FirstCharacters.Length]}ballast-{write % Rows}");

    private static byte[] ValueOf(int write)
    {
        byte[] value = new byte[ValueBytes];
        new Random(write).NextBytes(value);
        return value;
    }

    private static async Task RepeatAsync(Func<Task> callAsync, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await callAsync();
                return;
            }
            catch (Exception failure) when (failure is UnavailableException or OutcomeUnknownException)
            {
                await Task.Delay(100, cancellation);
            }
        }
    }

    private async Task WriteNextAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        await RepeatAsync(
            () => store.PutAsync(KeyOf(_acknowledged), ValueOf(_acknowledged), default, cancellation), cancellation);
        _acknowledged++;
    }
}
