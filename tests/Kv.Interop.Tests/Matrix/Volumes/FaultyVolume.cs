using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using static Kv.Interop.Tests.Matrix.Volumes.FuseCalls;

namespace Kv.Interop.Tests.Matrix.Volumes;

/// <summary>A FUSE mount whose files are in this process's memory. Its faults lie below the page cache, so they hit
/// single blocks, and reach mapped files too. Failed system calls could do neither. It needs root.</summary>
internal sealed class FaultyVolume : IDisposable
{
    private const int RequestHeaderBytes = 40;
    private const int ReplyHeaderBytes = 16;

    private readonly Lock _lock = new();
    private readonly SafeFileHandle _device = Linux.Open("/dev/fuse", isWritable: true);
    private readonly Inode _root;
    private readonly FuseCalls _calls;
    private readonly Thread _server;

    public FaultyVolume(string path, Inode content)
    {
        Path = Directory.CreateDirectory(path).FullName;
        _root = content.Copy();
        _calls = new FuseCalls(_root);
        string options = $"fd={_device.DangerousGetHandle()},rootmode=40000,user_id=0,group_id=0";
        Linux.Require(Linux.Mount("kv-test", Path, "fuse", 0, options), $"mount {Path}");
        _server = new Thread(Serve) { IsBackground = true, Name = "volume" };
        _server.Start();
    }

    public string Path { get; }

    public VolumeFaults Faults
    {
        get => _calls.Faults;
        set => _calls.Faults = value;
    }

    /// <summary>The files as a kill at this moment would leave them.</summary>
    public Inode Copy()
    {
        lock (_lock)
            return _root.Copy();
    }

    /// <summary>Changes the files between two calls. The page cache keeps its content.</summary>
    public void Change(Action<Inode> change)
    {
        lock (_lock)
            change(_root);
    }

    public void DropCache()
    {
        const int InvalidateInode = 2;
        byte[] notice = new byte[ReplyHeaderBytes + 24];
        Set(notice, 0, notice.Length);
        Set(notice, 4, InvalidateInode);

        // The root has no content, and is known before the kernel accepts notices.
        for (int id = 2; id <= _calls.KnownCount; id++)
        {
            Set(notice, ReplyHeaderBytes, id);
            Send(notice);
        }
    }

    public void Dispose()
    {
        const int Force = 1, Detach = 2;
        Linux.Require(Linux.Unmount(Path, Force | Detach), $"unmount {Path}");
        _server.Join();
        _device.Dispose();
    }

    // The kernel may have forgotten the file or the request.
    private void Send(ReadOnlySpan<byte> message)
    {
        int written = (int)Linux.Write(_device, message, message.Length);
        if (Marshal.GetLastPInvokeError() != Linux.NotFound)
            Linux.Require(written, "write to /dev/fuse");
    }

    private void Serve()
    {
        Span<byte> request = stackalloc byte[TransferBytesMax + Inode.BlockBytes];
        Span<byte> reply = stackalloc byte[TransferBytesMax + Inode.BlockBytes];
        while (true)
        {
            int length = (int)Linux.Read(_device, request, request.Length);
            if (length < 0 && Marshal.GetLastPInvokeError() is not (Linux.Interrupted or Linux.NotFound))
                return;
            var operation = (Operation)Get(request, 4);
            if (length < 0 || operation is Operation.Forget or Operation.ForgetMany or Operation.Interrupt)
                continue;

            Span<byte> body = request[RequestHeaderBytes..length];
            int result;
            lock (_lock)
                result = _calls.Answer(operation, Get(request, 16), body, reply[ReplyHeaderBytes..]);
            Set(reply, 0, ReplyHeaderBytes + Math.Max(result, 0));
            Set(reply, 4, Math.Min(result, 0));
            request[8..16].CopyTo(reply[8..]);
            Send(reply[..Get(reply, 0)]);
        }
    }
}
