namespace Kv.Testing;

/// <summary>A temporary directory for one test, deleted on disposal.</summary>
public sealed class TempDirectory : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("kv-test-").FullName;

    /// <summary>The path of <paramref name="name"/> in this directory.</summary>
    public string this[string name] => System.IO.Path.Combine(Path, name);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
