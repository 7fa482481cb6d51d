using System.Runtime.Intrinsics.X86;

namespace Kv.Files;

/// <summary>Loads memory into the processor's cache ahead of its use. The processor does not look past the end of a
/// page by itself, so a scan would stall at each one. These are only hints: they never fault, whatever the address, and
/// do nothing on Arm.</summary>
public static unsafe class CpuCache
{
    private const int LineBytes = 64;
    private const int BytesMax = 2048;

    /// <summary>Loads the start of the span. The processor follows a longer one by itself.</summary>
    public static void Prefetch(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
            Prefetch(start, Math.Min(bytes.Length, BytesMax));
    }

    internal static void Prefetch(byte* start, int bytes)
    {
        byte* end = unchecked(start + bytes);
        for (byte* line = start; line < end; line = unchecked(line + LineBytes))
            Prefetch(line);
    }

    internal static void Prefetch(byte* address)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(address);
    }
}
