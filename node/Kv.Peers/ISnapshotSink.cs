using System.Buffers;

namespace Kv.Peers;

/// <summary>Stores the page files of snapshots received from the leader.</summary>
public interface ISnapshotSink
{
    /// <summary>Creates a file for the snapshot at the given log index. Throws <see cref="IOException"/> on failure.
    /// </summary>
    IIncomingSnapshot Begin(ulong index);
}

/// <summary>A page file that is being received. Disposing it deletes it, unless it was renamed.</summary>
public interface IIncomingSnapshot : IAsyncDisposable
{
    /// <summary>Appends data, and waits if the disk has fallen too far behind. Await each call before making the next
    /// or reusing the buffers. A disk failure throws <see cref="IOException"/>, possibly from a later call or from
    /// KeepAsync.</summary>
    ValueTask WriteAsync(ReadOnlySequence<byte> pieces);

    /// <summary>Syncs the complete file and passes its path to <paramref name="admit"/>, which may block. The file is
    /// kept if that renames it.</summary>
    Task KeepAsync(Action<string> admit);
}
