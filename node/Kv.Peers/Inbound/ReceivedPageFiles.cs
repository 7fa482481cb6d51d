using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using Kv.Files;
using Kv.Replication;

namespace Kv.Peers.Inbound;

/// <summary>Stores page files received from the leader in the snapshot directory. Each has a name of its own that
/// starts with <c>tmp</c>, until <see cref="SnapshotFiles.TryAdmit"/> renames it. etcd uses the same prefix and deletes
/// such files at startup.
/// <para>Data arrives a few KiB at a time, too little to justify a system call. It is collected into blocks, and one
/// block is written while the next fills.</para>
/// <para>The file is synced incrementally. Otherwise the kernel would buffer gigabytes, and a WAL sync on the same disk
/// would have to wait for all of it. Only one further section is received while the previous one syncs, which limits
/// the leader to the speed of this disk.</para></summary>
/// <param name="synced">Called after the last sync, with the timestamp of its start.</param>
/// <param name="saved">Called when the file is durable, with the timestamp at which its transfer began.</param>
public sealed class ReceivedPageFiles(
    IDisk disk, MemberFiles files, Action<long>? synced = null, Action<long>? saved = null) : ISnapshotSink
{
    private int _last;

    /// <summary>Called with the bytes that have arrived.</summary>
    public Action<long>? OnProgress { get; init; }

    public IIncomingSnapshot Begin(ulong index)
    {
        int number = Interlocked.Increment(ref _last);
        string name = string.Create(CultureInfo.InvariantCulture, $"tmp{index:x16}-{number}");
        return new Incoming(disk, synced, saved, Path.Combine(files.Snapshots, name)) { OnProgress = OnProgress };
    }

    // Uses a dedicated thread, because a sync can be slow and the pool has few threads.
    private static Task RunOnOwnThread(Action work) => Task.Factory.StartNew(
        work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private sealed class Incoming(IDisk disk, Action<long>? synced, Action<long>? saved, string path)
        : IIncomingSnapshot
    {
        private const int BlockBytes = 1024 * 1024;

        // Bytes per sync. More would stall other users of the disk; less would spend more time syncing than writing.
        private const long BytesPerSync = 16 * BlockBytes;

        private readonly IFile _file = disk.Open(path, FileAccessMode.Create);
        private readonly long _begun = Stopwatch.GetTimestamp();
        private byte[] _filling = new byte[BlockBytes];
        private byte[] _leaving = new byte[BlockBytes]; // owned by _writing until it completes
        private int _filled;
        private long _length; // bytes passed to _writing so far
        private long _settled;
        private Task _writing = Task.CompletedTask;
        private Task _settling = Task.CompletedTask;

        public Action<long>? OnProgress { get; init; }

        public async ValueTask WriteAsync(ReadOnlySequence<byte> pieces)
        {
            OnProgress?.Invoke(pieces.Length);
            while (!pieces.IsEmpty)
            {
                int count = (int)Math.Min(pieces.Length, BlockBytes - _filled);
                pieces.Slice(0, count).CopyTo(_filling.AsSpan(_filled));
                pieces = pieces.Slice(count);
                _filled += count;
                if (_filled == BlockBytes)
                    await PassOnAsync();
            }
        }

        public async Task KeepAsync(Action<string> admit)
        {
            await PassOnAsync();
            await _writing;
            await _settling;
            await RunOnOwnThread(() => Keep(admit));
        }

        public async ValueTask DisposeAsync()
        {
            // Errors no longer matter here. Just wait until the background tasks stop using the file.
            await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _settling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _file.Dispose();
            if (disk.FileExists(path))
                disk.DeleteFile(path);
        }

        private async Task PassOnAsync()
        {
            await _writing;
            await SettleAsync();
            (_filling, _leaving) = (_leaving, _filling);
            (long offset, int length) = (_length, _filled);
            _length += length;
            _filled = 0;
            _writing = Task.Run(() => _file.Write(offset, _leaving.AsSpan(0, length)));
        }

        private async Task SettleAsync()
        {
            if (_length - _settled < BytesPerSync)
                return;
            await _settling;
            _settled = _length;
            _settling = RunOnOwnThread(_file.Sync);
        }

        private void Keep(Action<string> admit)
        {
            long syncing = Stopwatch.GetTimestamp();
            _file.Sync();
            synced?.Invoke(syncing);
            admit(path);
            saved?.Invoke(_begun);
        }
    }
}
