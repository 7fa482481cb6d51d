namespace Kv.Replication;

/// <summary>A call that the disk has not completed for seconds.</summary>
/// <param name="Operation">Such as <c>write</c> or <c>sync</c>.</param>
/// <param name="Blocked">How long the call has been blocked so far.</param>
public sealed record DiskStall(string Operation, string Path, TimeSpan Blocked)
{
    public override string ToString() => $"{Operation} {Path} has been blocked for {(long)Blocked.TotalSeconds} s";
}
