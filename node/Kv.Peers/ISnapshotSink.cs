using System.Buffers;

namespace Kv.Peers;

/// <summary>Stores the page files of snapshots received from the leader.</summary>
public interface ISnapshotSink
{
    /// <summary>Creates a file for the snapshot at the given log index. Throws <see cref="IOException"/> on failure.
    /// </summary>
    IIncomingSnapshot Begin(ulong index);
}

/// <summary>A page file that is being received. Disposing it before KeepAsync discards it.</summary>
public interface IIncomingSnapshot : IAsyncDisposable
{
    /// <summary>Appends data, and waits if the disk has fallen too far behind. Await each call before making the next
    /// or reusing the buffers. A disk failure throws <see cref="IOException"/>, possibly from a later call or from
    /// KeepAsync.</summary>
    ValueTask WriteAsync(ReadOnlySequence<byte> pieces);

    /// <summary>Syncs the complete file and gives it its final name.</summary>
    Task KeepAsync();
}
