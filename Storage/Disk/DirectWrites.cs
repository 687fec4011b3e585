using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>
/// Writes whole pages of a file past Linux's page cache (O_DIRECT). The log is read only at a start, so caching it costs
/// a copy and memory for nothing. A direct write still needs a flush. Only the file's thread uses this.
/// </summary>
internal sealed class DirectWrites(SafeFileHandle file)
{
    private bool _isPossible = OperatingSystem.IsLinux();
    private bool _isOn;

    /// <summary>False if the caller must write the bytes in the usual way, for which the file is then ready.</summary>
    public unsafe bool TryWrite(long offset, ReadOnlySpan<byte> bytes)
    {
        ObjectDisposedException.ThrowIf(file.IsClosed, file);
        fixed (byte* address = bytes)
        {
            bool arePages = ((long)address | offset | (long)bytes.Length) % PageMemory.PageBytes == 0;
            if (arePages && _isPossible && TryWritePages(offset, bytes)) return true;
        }
        End();
        return false;
    }

    /// <summary>Makes the file ready for reads and writes of any size.</summary>
    public void End()
    {
        ObjectDisposedException.ThrowIf(file.IsClosed, file);
        if (_isOn && !UnixSystemCalls.TrySetDirect(file, isDirect: false))
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        _isOn = false;
    }

    private bool TryWritePages(long offset, ReadOnlySpan<byte> pages)
    {
        _isPossible = _isOn = _isOn || UnixSystemCalls.TrySetDirect(file, isDirect: true);
        try
        {
            if (_isPossible) RandomAccess.Write(file, pages, offset);
        }
        // This file system wants larger blocks.
        catch (IOException refusal) when (refusal.HResult == UnixSystemCalls.InvalidArgument)
        {
            _isPossible = false;
        }
        return _isPossible;
    }
}
