using System.Diagnostics;

namespace Kv.Interop.Tests.Matrix.Volumes;

/// <summary>Decides which calls of a volume fail, and counts the calls that meet a fault.</summary>
internal sealed class VolumeFaults
{
    private static readonly TimeSpan PassingTime = TimeSpan.FromSeconds(1.5);

    private long _firstHit;

    /// <summary>The error for a read of a faulty block. With 0, the read returns the block.</summary>
    public int ReadError { get; init; }

    public int WriteError { get; init; }

    public Predicate<string> IsUnwritable { get; init; } = _ => false;

    /// <summary>Whether the errors end. Their time begins with the first one, so a slow program meets them too.
    /// </summary>
    public bool Passes { get; init; }

    public int HitCount { get; private set; }

    public bool IsPassing => Passes && HitCount > 0 && !HasPassed;

    public bool IsFull => WriteError == Linux.NoSpace && !HasPassed;

    private bool HasPassed => Passes && HitCount > 0 && Stopwatch.GetElapsedTime(_firstHit) > PassingTime;

    public int OnRead(Inode file, int offset, int count) =>
        Inode.BlocksOf(offset, count).Any(number => file.BlockAt(number).IsFaulty) ? Hit(ReadError) : 0;

    public int OnWrite(Inode root, Inode file) =>
        WriteError != 0 && root.Walk().Any(each => each.Node == file && IsUnwritable(each.Path)) ? Hit(WriteError) : 0;

    private int Hit(int error)
    {
        if (HasPassed)
            return 0;
        if (HitCount == 0)
            _firstHit = Stopwatch.GetTimestamp();
        HitCount++;
        return error;
    }
}
