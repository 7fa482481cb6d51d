using Kv.Files;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

/// <summary>A backend in a temporary directory. It commits synchronously and can be reopened.</summary>
internal sealed class BackendOnDisk : IDisposable
{
    private readonly TempDirectory _directory;

    public BackendOnDisk()
        : this(new TempDirectory(), "db")
    {
    }

    private BackendOnDisk(TempDirectory directory, string file)
    {
        _directory = directory;
        Path = directory[file];
        Backend = Open();
    }

    public Backend Backend { get; private set; }

    public string Path { get; }

    /// <summary>The page file of a data directory that a real etcd wrote.</summary>
    public static BackendOnDisk OfFixture(string name, string member = "m1") =>
        new(Fixture.Unpack(name), $"{member}.etcd/member/snap/db");

    /// <summary>Commits everything and reopens the file.</summary>
    public void Reopen()
    {
        Backend.ForceCommit();
        Backend.Dispose();
        Backend = Open();
    }

    public void Dispose()
    {
        Backend.Dispose();
        _directory.Dispose();
    }

    private Backend Open() =>
        Backend.Open(new RealDisk(), Path, new BackendOptions { CommitLane = new ImmediateLane() });

    private sealed class ImmediateLane : ILane
    {
        public void Post(Action work) => work();
    }
}
