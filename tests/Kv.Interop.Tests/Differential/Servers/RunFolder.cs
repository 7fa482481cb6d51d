namespace Kv.Interop.Tests.Differential;

/// <summary>The folder for the data of one run. It is in memory if there is room, because a run waits for each write.
/// The faults only kill processes, so a real disk would show nothing more.</summary>
internal sealed class RunFolder : IDisposable
{
    private const string Memory = "/dev/shm";

    // Each of the four servers reserves 128 MB for its log, and several runs can share the machine.
    private const long FreeBytesMin = 4L << 30;

    private readonly string _path;

    public RunFolder()
    {
        bool hasRoom = Directory.Exists(Memory) && new DriveInfo(Memory).AvailableFreeSpace >= FreeBytesMin;
        _path = Path.Combine(hasRoom ? Memory : Path.GetTempPath(), $"kv-test-{Path.GetRandomFileName()}");
        Directory.CreateDirectory(_path);
    }

    public string this[string name] => Path.Combine(_path, name);

    public void Dispose() => Directory.Delete(_path, recursive: true);
}
