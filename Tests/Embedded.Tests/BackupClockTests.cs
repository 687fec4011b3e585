using Orleans.Raft.Backups;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>What follows from backups whose silos had wrong clocks. Times are hours after a fixed moment.</summary>
public sealed class BackupClockTests
{
    private const double Month = 720;

    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(new[] { 1, 2, 3, 4, 5, 6.0 }, 2)]
    [InlineData(new[] { 1, 2, 3, 4, 5, Month }, 2)]
    [InlineData(new[] { 1, 2, 3, 4, Month, 6 }, 1)]
    [InlineData(new[] { 1, 2, 3, 4, -Month, 6 }, 1)]
    [InlineData(new[] { Month, 2, 3, 4, 5, 6, 7 }, 3)]
    public void A_jump_of_a_clock_ages_backups_by_about_one_period(double[] dates, int removed)
    {
        BackupCatalog catalog = Write(dates);
        Assert.Equal(catalog.All.Take(removed), catalog.FindOutdated(
            new Retention(Hour * 2.5, Count: null), catalog.All[^1], Hour, waited: TimeSpan.Zero));
    }

    [Fact]
    public void Backups_age_while_attempts_fail_so_that_a_full_place_gets_room()
    {
        BackupCatalog catalog = Write([1, 2, 3]);
        var keep = new Retention(Hour * 10, Count: null);
        Assert.Empty(catalog.FindOutdated(keep, catalog.All[^1], Hour, BackupPace.Waited(failures: 6, Hour)));
        Assert.Equal(catalog.All.Take(2),
            catalog.FindOutdated(keep, catalog.All[^1], Hour, BackupPace.Waited(failures: 30, Hour)));
    }

    [Theory]
    [InlineData(new[] { 1, 2, 3.0 }, 2.5, 4, 2)]
    [InlineData(new[] { 1, 2, 3.0 }, 0.5, 4, 0)]
    [InlineData(new[] { 1, Month, 3, 4 }, 4.5, 4.5, 4)]
    [InlineData(new[] { 1, Month, 3, 4 }, 3.5, 9, 3)]
    [InlineData(new[] { 1, 2, Month, Month + 1 }, 4.5, 4.51, 4)]
    [InlineData(new[] { 1, 2, 3.01 }, 3, 3, 3)]
    [InlineData(new[] { 1, 2, Month, Month + 1 }, 1.5, 9, 1)]
    [InlineData(new[] { 1, 2, 3, -Month, 5 }, 2.5, 9, 2)]
    [InlineData(new[] { 1, 2, -Month }, 3.5, 3.5, 3)]
    [InlineData(new[] { 1, 2, Month, Month + 1 }, 3.5, 9, null)]
    [InlineData(new[] { 1, 2, 6, 4, 5.0 }, 4.5, 9, null)]
    public void A_restore_finds_the_last_backup_up_to_a_time_or_says_that_it_cannot(
        double[] dates, double time, double now, int? count)
    {
        var timeline = new BackupTimeline(Write(dates).All, At(time), At(now));
        if (count is not null) Assert.Equal(count, timeline.Count(name => name));
        else Assert.StartsWith("a clock", Assert.Throws<BackupException>(() => timeline.Count(name => name)).Message);
    }

    [Fact]
    public void The_times_of_files_date_backups_from_the_future_unless_the_files_were_copied()
    {
        double[] dates = [1, Month, Month + 0.001, Month + 0.002];
        Assert.Equal(3, CountAt(3.5, written: [1, 2, 3, 4]));
        Assert.Equal(1, CountAt(1.5, written: [1, 2, 3, 4]));
        Assert.Equal(4, CountAt(8.5, written: [8, 8, 8, 8]));
        Assert.Throws<BackupException>(() => CountAt(3.5, written: [8, 8, 8, 8]));

        int CountAt(double time, double[] written) =>
            new BackupTimeline(Write(dates, written).All, At(time), now: At(9)).Count(name => name);
    }

    [Theory]
    [InlineData(Month)]
    [InlineData(-Month)]
    [InlineData(0)]
    public void A_silo_measures_the_age_of_another_silos_date_with_its_own_timer(double error)
    {
        var time = new HandClock();
        var age = new ObservedAge(time);
        age.Note(At(-1), delay: TimeSpan.Zero);
        Assert.Equal(Hour, age.Age);
        age.Note(At(error), delay: TimeSpan.Zero);
        time.Passed = Hour * 2;
        age.Note(At(error), delay: TimeSpan.Zero);
        Assert.Equal((Hour * 2, false), (age.Age, age.IsUnknown));

        var started = new ObservedAge(time);
        started.Note(At(error), delay: TimeSpan.Zero);
        Assert.Equal(error > 0, started.IsUnknown);
    }

    private static DateTimeOffset At(double hours) => Start.AddHours(hours);

    /// <summary>Names full backups as a silo does.</summary>
    /// <param name="written">The times of the files; by default their dates.</param>
    private static BackupCatalog Write(double[] dates, double[]? written = null)
    {
        List<PlacedFile> files = [];
        foreach ((double date, double stored) in dates.Zip(written ?? dates))
        {
            long next = new BackupCatalog(files).NextPosition;
            Guid id = At(date).ToUnixTimeMilliseconds() < next ? StoredBackup.NewId(next) : Guid.NewGuid();
            var head = new BackupHead(id, At(date), 1, Since: null, SincePath: null) { Store = Guid.Empty };
            files.Add(new PlacedFile(StoredBackup.NameOf(head, head.Moment), 1, At(stored)));
        }
        var catalog = new BackupCatalog(files.OrderBy(file => file.Name, StringComparer.Ordinal));
        Assert.Equal(files, catalog.All.Select(backup => backup.File));
        return catalog;
    }

    private sealed class HandClock : TimeProvider
    {
        public TimeSpan Passed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Passed.Ticks;

        public override DateTimeOffset GetUtcNow() => Start + Passed;
    }
}
