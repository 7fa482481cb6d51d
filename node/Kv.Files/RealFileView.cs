namespace Kv.Files;

/// <summary>A shared mapping of a file. Longer than the file on purpose: address space costs nothing, and a mapping
/// that never moves lets readers keep their pointers while the file grows.</summary>
internal sealed unsafe class RealFileView(nint start, long reservedBytes) : IFileView
{
    // The kernel cuts a longer request down to the device's read-ahead, which is this much by default.
    private const long LoadBytesMax = 128 * 1024;

    // A scan must not stop reading ahead because a few of its pages were in memory.
    private const int ColdCalls = 4;

    [ThreadStatic]
    private static (long Reads, int ColdCallsLeft) _ofThread;

    private nint _start = start;
    private bool _isRandom;

    public byte* Start => (byte*)_start;

    public long ReservedBytes => reservedBytes;

    public void AdviseRandom() =>
        _isRandom = LinuxCalls.Advise(_start, (nuint)reservedBytes, LinuxCalls.AdviceRandom) == 0;

    public bool IsCold()
    {
        if (!_isRandom || LinuxCalls.GetUsage(LinuxCalls.UsageOfThread, out LinuxCalls.Usage usage) != 0)
            return false;
        long reads = usage.MajorFaults + usage.BlocksRead;
        _ofThread = (reads, reads != _ofThread.Reads ? ColdCalls : Math.Max(0, _ofThread.ColdCallsLeft - 1));
        return _ofThread.ColdCallsLeft > 0;
    }

    public bool TryMap(long offset, long bytes)
    {
        long before = offset % Environment.SystemPageSize;
        nint first = _start + (nint)(offset - before);
        return LinuxCalls.Advise(first, (nuint)(before + bytes), LinuxCalls.AdvicePopulateRead) == 0;
    }

    public void Load(long offset, long bytes)
    {
        long end = Math.Min(offset + bytes, reservedBytes);
        for (long at = offset - (offset % Environment.SystemPageSize); at < end; at += LoadBytesMax)
        {
            long length = Math.Min(LoadBytesMax, end - at);
            _ = LinuxCalls.Advise(_start + (nint)at, (nuint)length, LinuxCalls.AdviceWillNeed);
        }
    }

    public void Dispose()
    {
        nint mapped = Interlocked.Exchange(ref _start, 0);
        if (mapped != 0)
            Invariant.Require(LinuxCalls.Unmap(mapped, (nuint)reservedBytes) == 0);
    }
}
