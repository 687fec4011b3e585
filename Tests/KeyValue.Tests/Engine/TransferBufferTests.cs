using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Reading ahead and storing behind change no byte, and never overlap their calls.</summary>
public sealed class TransferBufferTests
{
    [Fact]
    public void Every_chunk_has_the_bytes_of_its_offset_wherever_the_follower_jumps() => ForSeeds(async (seed, random, rows) =>
    {
        await using var transfer = new ReadAheadTransfer(rows);
        for (int offset = 0, chunk = random.Next(1, 20), reads = random.Next(60); reads > 0; reads--)
        {
            if (offset == rows.Bytes.Length || random.Next(8) == 0) offset = random.Next(2) * random.Next(rows.Bytes.Length);
            ReadOnlyMemory<byte> read = await transfer.ReadAsync(offset, chunk);
            Assert.True(read.ToArray().SequenceEqual(rows.Bytes.Skip(offset).Take(chunk)), $"seed {seed}, offset {offset}");
            offset += read.Length;
        }
    });

    [Fact]
    public void The_last_chunk_is_taken_only_if_all_are_stored() => ForSeeds(async (seed, random, rows) =>
    {
        rows.Room = random.Next(2 * rows.Bytes.Length);
        await using var installation = new WriteBehindInstallation(rows, rows.Bytes.Length);

        Exception? failure = await Record.ExceptionAsync(async () =>
        {
            foreach (byte[] chunk in rows.Bytes.Chunk(random.Next(1, 20))) await installation.AddAsync(chunk);
        });

        Assert.True(rows.Room < rows.Bytes.Length ? failure is IOException : failure is null && rows.Stored.SequenceEqual(rows.Bytes), $"seed {seed}: {failure}");
    });

    [Fact]
    public void An_abandoned_installation_ends_after_its_last_write() => ForSeeds(async (seed, random, rows) =>
    {
        await using (var installation = new WriteBehindInstallation(rows, long.MaxValue))
            foreach (byte[] chunk in rows.Bytes.Chunk(random.Next(1, 20))) await installation.AddAsync(chunk);

        Assert.True(rows.IsDisposed, $"seed {seed}");
    });

    private static void ForSeeds(Func<int, Random, SlowRows, Task> test)
    {
        foreach (int seed in Enumerable.Range(1, 300))
        {
            var random = new Random(seed);
            new DeterministicScheduler().Run(() => test(seed, random, new SlowRows(seed, random)));
        }
    }

    private sealed class SlowRows(int seed, Random random) : IStateTransfer, IStateInstallation
    {
        private bool _isWorking;

        public byte[] Bytes { get; } = [.. Enumerable.Range(0, random.Next(1, 256)).Select(number => (byte)number)];

        public List<byte> Stored { get; } = [];

        public int Room { get; set; } = int.MaxValue;

        public bool IsDisposed { get; private set; }

        public EntryId Last => default;

        public long LengthBytes => Bytes.Length;

        public uint Checksum => 0;

        public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
        {
            await WorkAsync();
            return Bytes.AsMemory((int)offset, Math.Min(mostBytes, Bytes.Length - (int)offset));
        }

        public async Task AddAsync(ReadOnlyMemory<byte> part)
        {
            await WorkAsync();
            if (Stored.Count + part.Length > Room) throw new IOException("the disk is full");
            Stored.AddRange(part.Span);
        }

        public GroupState Complete() => throw new NotSupportedException();

        public Task FinishAsync(uint checksum) => throw new NotSupportedException();

        public void Adopt() => throw new NotSupportedException();

        public async ValueTask DisposeAsync()
        {
            await WorkAsync();
            IsDisposed = true;
        }

        private async Task WorkAsync()
        {
            Assert.False(_isWorking || IsDisposed, $"With seed {seed}, calls overlap");
            _isWorking = true;
            for (int steps = random.Next(6); steps > 0; steps--) await Task.Yield();
            _isWorking = false;
        }
    }
}
