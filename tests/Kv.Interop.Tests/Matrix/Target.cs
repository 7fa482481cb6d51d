using Kv.Interop.Tests.Matrix.Volumes;

namespace Kv.Interop.Tests.Matrix;

/// <summary>A range of a file.</summary>
/// <param name="ByteOffset">The place in the file for the fault of a single byte.</param>
internal sealed record Extent(int Offset, int Length, int ByteOffset)
{
    public Extent(int offset, int length)
        : this(offset, length, offset + (length / 2))
    {
    }

    public int End => Offset + Length;
}

/// <summary>A kind of directory, file, block or field, with the faults that it can have.</summary>
/// <param name="PathIn">Finds the path in a volume.</param>
/// <param name="ExtentIn">Finds the part of the file. Null means all of it.</param>
internal sealed record Target(
    string Name, Fault[] Faults, Func<Inode, string> PathIn, Func<Inode, Extent>? ExtentIn = null)
{
    public const string DataPath = "data";
    public const string LogPath = "data/member/wal";
    public const string SnapPath = "data/member/snap";
    public const string DatabasePath = "data/member/snap/db";

    private static readonly Fault[] Reads = [Fault.PassingReadError, Fault.LastingReadError];
    private static readonly Fault[] Writes = [Fault.WriteError, Fault.FullDisk];
    private static readonly Fault[] OfField = [Fault.Byte, Fault.Zeros];
    private static readonly Fault[] OfBlock = [.. OfField, Fault.Older, .. Reads];
    private static readonly Fault[] OfFile = [Fault.Zeros, Fault.Cut, Fault.Empty, Fault.Missing, .. Reads];
    private static readonly Fault[] OfDirectory = [Fault.Empty, Fault.Missing, Fault.Older];

    public static IReadOnlyList<Target> All { get; } =
    [
        new("data-dir", [.. OfDirectory, .. Reads, .. Writes, Fault.None], _ => DataPath),
        new("log-dir", OfDirectory, _ => LogPath),
        new("snap-dir", OfDirectory, _ => SnapPath),
        new("snap", [Fault.Byte, .. OfFile, .. Writes], root => FileIn(root, SnapPath, ".snap", ^1)),
        new("db", [.. OfFile, Fault.Older, .. Writes], _ => DatabasePath),
        InDatabase("meta", OfBlock, map => map.Meta),
        InDatabase("old-meta", OfBlock, map => map.OldMeta),
        InDatabase("root", OfBlock, map => map.Root),
        InDatabase("branch", OfBlock, map => map.Branch),
        InDatabase("leaf", OfBlock, map => map.LeafWith(Contents.Value)),
        InDatabase("overflow", OfBlock, map => map.BlockWith(Contents.InLongValue)),
        InDatabase("free", OfBlock, map => map.Free),
        InDatabase("revision", OfField, map => map.RevisionOf(Contents.Value)),
        InDatabase("key", OfField, map => map.Text("key", Contents.Key)),
        InDatabase("value", OfField, map => map.Text("key", Contents.Value)),
        InDatabase("old-value", OfField, map => map.Text("key", Contents.OldValue)),
        InDatabase("user", OfField, map => map.Text("authUsers", Contents.RoleName)),
        InDatabase("role", OfField, map => map.Text("authRoles", Contents.Key)),
        InDatabase("auth", OfField, map => map.ValueOf("auth", "authEnabled")),
        InDatabase("lease", OfField, map => map.ValueOf("lease", "")),
        InDatabase("member", OfField, map => map.Text("members", "127.0.0.1")),
        InDatabase("index", OfField, map => map.ValueOf("meta", "consistent_index")),
        new("log-first", [Fault.Byte, .. OfFile], root => Segment(root, 0)),
        new("log-middle", [Fault.Byte, .. OfFile], root => Segment(root, ^2)),
        new("log-last", [.. OfFile, Fault.Older, .. Writes], root => Segment(root, ^1)),
        InLog("head", OfField, map => map.Head),
        InLog("length", OfField, map => map.MiddleLength),
        InLog("block", OfBlock, map => map.MiddleBlock),
        InLog("end-block", OfBlock, map => map.EndBlock),
        InLog("end-entry", OfField, map => map.LastEntry),
        InLog("vote", OfField, map => map.LastState),
        InLog("unused", [Fault.Byte, .. Reads], map => map.Unused),
    ];

    public static string Segment(Inode root, Index index) => FileIn(root, LogPath, ".wal", index);

    private static string FileIn(Inode root, string directory, string extension, Index index) => Path.Join(
        directory,
        root.At(directory).Children.Keys.Where(name => Path.GetExtension(name) == extension).ElementAt(index));

    private static Target InDatabase(string name, Fault[] faults, Func<DatabaseMap, Extent> find) =>
        new($"db-{name}", faults, _ => DatabasePath, file => find(new DatabaseMap(file)));

    private static Target InLog(string name, Fault[] faults, Func<SegmentMap, Extent> find) =>
        new($"log-{name}", faults, root => Segment(root, ^1), file => find(new SegmentMap(file)));
}
