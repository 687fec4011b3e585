namespace Orleans.Raft.Storage.Tests;

/// <summary>Tests what the storage does with the errors that Windows gives for a file that a scanner has open.</summary>
public sealed class BusyFilesTests
{
    private readonly BusyFiles _files;
    private TimeSpan _waited;

    public BusyFilesTests() => _files = new BusyFiles(BusyFiles.IsBusyOnWindows, pause => _waited += pause);

    [Fact]
    public void An_operation_is_repeated_until_the_file_is_free()
    {
        Queue<Exception> failures =
            new([new UnauthorizedAccessException(), new IOException("sharing", unchecked((int)0x80070020))]);
        Assert.Equal("done", _files.Run(() => failures.TryDequeue(out Exception? failure) ? throw failure : "done"));
    }

    [Fact]
    public void A_file_that_stays_busy_fails_after_a_bounded_time()
    {
        Assert.Throws<UnauthorizedAccessException>(() => _files.Run(() => throw new UnauthorizedAccessException()));
        Assert.InRange(_waited, BusyFiles.Limit * 0.9, BusyFiles.Limit);
    }

    [Fact]
    public void Another_error_is_not_repeated()
    {
        Assert.Throws<FileNotFoundException>(() => _files.Run(() => throw new FileNotFoundException()));
        Assert.Equal(TimeSpan.Zero, _waited);
    }
}
