using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>Gives whatever root creates to the owner of a data directory. The files are private, so a member that runs
/// as its own user could not open them otherwise.</summary>
internal sealed partial class OwnerKeepingDisk(IDisk disk, uint user, uint group) : IDisk
{
    private const int WorkingDirectory = -100; // AT_FDCWD
    private const uint UserAndGroup = 0x18; // STATX_UID | STATX_GID
    private const int NotPermitted = 1; // EPERM
    private const int InvalidArgument = 22; // EINVAL
    private const int NotSupported = 95; // EOPNOTSUPP

    /// <summary>Returns the disk for a command that writes to this data directory. If the directory does not exist
    /// yet, it gets the owner of its standby. Without one it is root's, as with etcdutl.</summary>
    public static IDisk For(IDisk disk, string dataDirectory)
    {
        if (disk is not RealDisk || !Environment.IsPrivilegedProcess || dataDirectory.Length == 0)
            return disk;

        var files = new MemberFiles(dataDirectory);
        string? model = Array.Find([files.Member, files.Root, files.Standby], disk.DirectoryExists);
        if (model is null || !CanUseFilesOfOthers())
            return disk;

        // Old seccomp profiles refuse statx.
        bool isKnown = GetStatus(WorkingDirectory, ToNative(model), flags: 0, UserAndGroup, out Status status) == 0;
        return isKnown && status.User != 0 ? new OwnerKeepingDisk(disk, status.User, status.Group) : disk;
    }

    public IFile Open(string path, FileAccessMode mode)
    {
        IFile file = disk.Open(path, mode);
        try
        {
            if (mode == FileAccessMode.Create)
                SetOwner(path);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    public void CreateDirectory(string path)
    {
        if (path == "." || disk.DirectoryExists(path))
            return;
        CreateDirectory(UserFile.DirectoryOf(path));
        disk.CreateDirectory(path);
        SetOwner(path);
    }

    public void Rename(string from, string to)
    {
        SetOwner(from);
        disk.Rename(from, to);
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    public IReadOnlyList<string> List(string directory) => disk.List(directory);

    public void DeleteFile(string path) => disk.DeleteFile(path);

    public void DeleteLargeFile(string path) => disk.DeleteLargeFile(path);

    public void DeleteDirectory(string path) => disk.DeleteDirectory(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    public void SyncAncestor(string path) => disk.SyncAncestor(path);

    // Root without CAP_DAC_OVERRIDE could not enter a directory that it has given away.
    private static bool CanUseFilesOfOthers()
    {
        const string StatusFile = "/proc/self/status";
        const string Field = "CapEff:";
        const ulong OverridesPermissions = 1 << 1;
        string[] lines = File.Exists(StatusFile) ? File.ReadAllLines(StatusFile) : [];
        string? line = Array.Find(lines, each => each.StartsWith(Field, StringComparison.Ordinal));
        return line is null || (Convert.ToUInt64(line[Field.Length..].Trim(), 16) & OverridesPermissions) != 0;
    }

    private void SetOwner(string path)
    {
        if (ChangeOwner(ToNative(path), user, group) == 0)
            return;

        // Root cannot give files away in a container without capabilities, or on a volume that maps its users.
        int error = Marshal.GetLastPInvokeError();
        if (error is not (NotPermitted or InvalidArgument or NotSupported))
            throw new IOException($"chown {path}: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    private static byte[] ToNative(string path) => [.. RawText.Encode(path).Span, 0];

    [LibraryImport("libc", EntryPoint = "lchown", SetLastError = true)]
    private static partial int ChangeOwner(ReadOnlySpan<byte> path, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "statx")]
    private static partial int GetStatus(
        int directory, ReadOnlySpan<byte> path, int flags, uint mask, out Status status);

    /// <summary>Fields of <c>struct statx</c>.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(20)]
        public uint User;

        [FieldOffset(24)]
        public uint Group;
    }
}
