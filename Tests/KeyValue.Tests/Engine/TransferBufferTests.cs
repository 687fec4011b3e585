using Orleans.Raft.Core;
using Orleans.Raft.Node;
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
    public void The_last_chunk_is_taken_only_if_all_are_stored() => StoreAll(default);

    internal static void StoreAll(FaultPoints faults) => ForSeeds(async (seed, random, rows) =>
    {
        rows.Room = random.Next(2 * rows.Bytes.Length);
        await using var installation = new WriteBehindInstallation(rows, rows.Bytes.Length, faults);

        Exception? failure = await Record.ExceptionAsync(async () =>
        {
            foreach (byte[] chunk in rows.Bytes.Chunk(random.Next(1, 20))) await installation.AddAsync(chunk);
        });

        Assert.True(rows.Room < rows.Bytes.Length ? failure is IOException : failure is null && rows.Stored.SequenceEqual(rows.Bytes),
            $"With seed {seed}, the last chunk is taken before all are stored: {failure}");
    });

    [Fact]
    public void An_abandoned_installation_ends_after_its_last_write() => ForSeeds(async (seed, random, rows) =>
    {
        await using (var installation = new WriteBehindInstallation(rows, long.MaxValue))
            foreach (byte[] chunk in rows.Bytes.Chunk(random.Next(1, 20))) await installation.AddAsync(chunk);

        Assert.True(rows.IsDisposed, $"seed {seed}");
    });

    [Fact]
    public void No_piece_exceeds_1_MiB() => ForSeeds(async (seed, random, _) =>
    {
        var rows = new SlowRows(seed, random) { Bytes = new byte[4 << 20] };
        await using var transfer = new ReadAheadTransfer(rows);
        var target = new SlowRows(seed, random);
        await using var installation = new WriteBehindInstallation(target, rows.Bytes.Length);
        for (int offset = 0, chunk = random.Next(64 << 10, 1 << 20); offset < rows.Bytes.Length; offset += chunk)
            await installation.AddAsync(await transfer.ReadAsync(offset, chunk));

        Assert.True(Math.Max(rows.LargestPiece, target.LargestPiece) <= 1 << 20, $"seed {seed}");
    }, seeds: 20);

    private static void ForSeeds(Func<int, Random, SlowRows, Task> test, int seeds = 300)
    {
        foreach (int seed in Enumerable.Range(1, seeds))
        {
            var random = new Random(seed);
            new DeterministicScheduler().Run(() => test(seed, random, new SlowRows(seed, random)));
        }
    }

    private sealed class SlowRows(int seed, Random random) : IStateTransfer, IStateInstallation
    {
        private bool _isWorking;

        public byte[] Bytes { get; init; } = [.. Enumerable.Range(0, random.Next(1, 256)).Select(number => (byte)number)];

        public List<byte> Stored { get; } = [];

        public int Room { get; set; } = int.MaxValue;

        public int LargestPiece { get; private set; }

        public bool IsDisposed { get; private set; }

        public EntryId Last => default;

        public long LengthBytes => Bytes.Length;

        public uint Checksum => 0;

        public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
        {
            await WorkAsync();
            LargestPiece = Math.Max(LargestPiece, mostBytes);
            return Bytes.AsMemory((int)offset, Math.Min(mostBytes, Bytes.Length - (int)offset));
        }

        public async Task AddAsync(ReadOnlyMemory<byte> part)
        {
            await WorkAsync();
            if (Stored.Count + part.Length > Room) throw new IOException("the disk is full");
            LargestPiece = Math.Max(LargestPiece, part.Length);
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
