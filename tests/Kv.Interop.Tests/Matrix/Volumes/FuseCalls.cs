using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Interop.Tests.Matrix.Volumes;

/// <summary>Answers the kernel's FUSE requests from a tree of <see cref="Inode"/>. The offsets are those of the
/// structures in <c>linux/fuse.h</c>, version 7.31. The kernel caches content, but no names or sizes. It handles
/// locks itself, and takes a sync that is not implemented for a success.</summary>
internal sealed class FuseCalls(Inode root)
{
    public const int TransferBytesMax = 128 * 1024;

    private const int AttributeBytes = 88;

    private readonly List<Inode> _known = [root]; // a node's ID is its position plus one
    private readonly List<KeyValuePair<string, Inode>[]> _listings = [];

    public enum Operation
    {
        Lookup = 1,
        Forget = 2,
        GetAttributes = 3,
        SetAttributes = 4,
        MakeDirectory = 9,
        Unlink = 10,
        RemoveDirectory = 11,
        Rename = 12,
        Open = 14,
        Read = 15,
        Write = 16,
        GetSpace = 17,
        Release = 18,
        Initialize = 26,
        OpenDirectory = 27,
        ReadDirectory = 28,
        ReleaseDirectory = 29,
        Create = 35,
        Interrupt = 36,
        ForgetMany = 42,
        Allocate = 43,
    }

    public VolumeFaults Faults { get; set; } = new();

    public int KnownCount => _known.Count;

    public static int Get(ReadOnlySpan<byte> bytes, int offset) => MemoryMarshal.Read<int>(bytes[offset..]);

    public static void Set(Span<byte> bytes, int offset, int value) => MemoryMarshal.Write(bytes[offset..], value);

    /// <summary>Returns the length of the reply, or a negated error number.</summary>
    public int Answer(Operation operation, int id, ReadOnlySpan<byte> request, Span<byte> reply)
    {
        reply[..Inode.BlockBytes].Clear();
        Inode node = _known[Math.Max(0, id - 1)];
        return operation switch
        {
            Operation.Initialize => Initialize(reply),
            Operation.Lookup => Entry(node.Children.GetValueOrDefault(Name(request)), reply),
            Operation.GetAttributes => 16 + Attributes(node, reply[16..]),
            Operation.SetAttributes => SetAttributes(node, request, reply),
            Operation.MakeDirectory => Add(node, Name(request[8..]), isDirectory: true, reply),
            Operation.Create => Add(node, Name(request[16..]), isDirectory: false, reply),
            Operation.Unlink or Operation.RemoveDirectory => Remove(node, Name(request)),
            Operation.Rename => Rename(node, _known[Get(request, 0) - 1], request[8..]),
            Operation.Open => Open(reply),
            Operation.Read => Read(node, Get(request, 8), reply[..Get(request, 16)]),
            Operation.Write => Write(node, Get(request, 8), request[40..], reply),
            Operation.Allocate => Allocate(node, request),
            Operation.GetSpace => GetSpace(reply),
            Operation.OpenDirectory => OpenDirectory(node, reply),
            Operation.ReadDirectory => List(_listings[Get(request, 0)], Get(request, 8), reply[..Inode.BlockBytes]),
            Operation.Release or Operation.ReleaseDirectory => 0,
            _ => -Linux.NotImplemented,
        };
    }

    private static string Name(ReadOnlySpan<byte> bytes) => Encoding.UTF8.GetString(bytes[..bytes.IndexOf((byte)0)]);

    private static int Initialize(Span<byte> reply)
    {
        const int BigWrites = 1 << 5, ExplicitInvalidation = 1 << 25;
        ReadOnlySpan<int> fields = [7, 31, TransferBytesMax, BigWrites | ExplicitInvalidation, 0, TransferBytesMax];
        MemoryMarshal.AsBytes(fields).CopyTo(reply);
        return 64;
    }

    private static int Open(Span<byte> reply)
    {
        const int KeepCache = 2;
        Set(reply, 8, KeepCache);
        return 16;
    }

    private static int Remove(Inode directory, string name)
    {
        if (directory.Children.GetValueOrDefault(name) is { Children.Count: > 0 })
            return -Linux.NotEmpty;
        return directory.Children.Remove(name) ? 0 : -Linux.NotFound;
    }

    private static int Rename(Inode from, Inode to, ReadOnlySpan<byte> names)
    {
        string target = Name(names[(names.IndexOf((byte)0) + 1)..]);
        if (to.Children.GetValueOrDefault(target) is { Children.Count: > 0 })
            return -Linux.NotEmpty;
        if (!from.Children.Remove(Name(names), out Inode? moved))
            return -Linux.NotFound;
        to.Children[target] = moved;
        return 0;
    }

    private int IdOf(Inode node)
    {
        if (!_known.Contains(node))
            _known.Add(node);
        return _known.IndexOf(node) + 1;
    }

    private int Attributes(Inode node, Span<byte> reply)
    {
        const int PrivateDirectory = 0x41C0, PrivateFile = 0x8180;
        Set(reply, 0, IdOf(node));
        Set(reply, 8, node.Length);
        Set(reply, 16, node.Length / 512);
        Set(reply, 60, node.IsDirectory ? PrivateDirectory : PrivateFile);
        Set(reply, 64, IsBelow(root) ? 1 : 0);
        return AttributeBytes;

        bool IsBelow(Inode top) => top == node || (top.IsDirectory && top.Children.Values.Any(IsBelow));
    }

    private int Entry(Inode? node, Span<byte> reply)
    {
        if (node is null)
            return -Linux.NotFound;
        Set(reply, 0, IdOf(node));
        return 40 + Attributes(node, reply[40..]);
    }

    private int SetAttributes(Inode node, ReadOnlySpan<byte> request, Span<byte> reply)
    {
        const int HasSize = 8;
        if ((Get(request, 0) & HasSize) != 0)
            node.Resize(Get(request, 16));
        return 16 + Attributes(node, reply[16..]);
    }

    private int Add(Inode directory, string name, bool isDirectory, Span<byte> reply)
    {
        if (Faults.OnWrite(root, directory) is > 0 and var error)
            return -error;
        int length = Entry(directory.Children[name] = new Inode(isDirectory), reply);
        return isDirectory ? length : length + Open(reply[length..]);
    }

    private int Read(Inode file, int offset, Span<byte> reply)
    {
        int count = Math.Clamp(file.Length - offset, 0, reply.Length);
        if (Faults.OnRead(file, offset, count) is > 0 and var error)
            return -error;
        file.Read(offset, reply[..count]);
        return count;
    }

    private int Write(Inode file, int offset, ReadOnlySpan<byte> bytes, Span<byte> reply)
    {
        // A full disk still fills a block that it has begun, which tears the write.
        int rest = Inode.BlockBytes - (offset % Inode.BlockBytes);
        if (Faults.IsFull && rest < Inode.BlockBytes)
            bytes = bytes[..Math.Min(rest, bytes.Length)];
        else if (Faults.OnWrite(root, file) is > 0 and var error)
            return -error;
        file.Write(offset, bytes);
        Set(reply, 0, bytes.Length);
        return 8;
    }

    private int Allocate(Inode file, ReadOnlySpan<byte> request)
    {
        if (Faults.OnWrite(root, file) is > 0 and var error)
            return -error;
        bool keepsSize = Get(request, 24) != 0;
        if (!keepsSize)
            file.Resize(Math.Max(file.Length, Get(request, 8) + Get(request, 16)));
        return 0;
    }

    private int GetSpace(Span<byte> reply)
    {
        const int BlockCount = 1 << 22, NameBytesMax = 255;
        Set(reply, 0, BlockCount);
        Set(reply, 8, Faults.IsFull ? 0 : BlockCount);
        Set(reply, 16, Faults.IsFull ? 0 : BlockCount);
        Set(reply, 40, Inode.BlockBytes);
        Set(reply, 44, NameBytesMax);
        Set(reply, 48, Inode.BlockBytes);
        return 80;
    }

    private int OpenDirectory(Inode directory, Span<byte> reply)
    {
        Set(reply, 0, _listings.Count);
        _listings.Add([.. directory.Children]);
        return 16;
    }

    private int List(KeyValuePair<string, Inode>[] listing, int next, Span<byte> reply)
    {
        const int EntryBytesMax = 280, DirectoryType = 4, FileType = 8;
        int length = 0;
        while (next < listing.Length && length + EntryBytesMax < reply.Length)
        {
            (string name, Inode child) = listing[next++];
            int nameBytes = Encoding.UTF8.GetBytes(name, reply[(length + 24)..]);
            Set(reply, length, IdOf(child));
            Set(reply, length + 8, next);
            Set(reply, length + 16, nameBytes);
            Set(reply, length + 20, child.IsDirectory ? DirectoryType : FileType);
            length += 24 + ((nameBytes + 7) & ~7);
        }

        return length;
    }
}
