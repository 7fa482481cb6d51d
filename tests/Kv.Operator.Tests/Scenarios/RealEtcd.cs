using System.Runtime.CompilerServices;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>A real etcd, fetched by <c>tests/tools/get-etcd.sh VERSION</c>.</summary>
internal static class RealEtcd
{
    public const string Version = "3.5.30";

    /// <summary>The image name used in pods.</summary>
    public const string Image = "etcd";

    /// <summary>A version whose database file still lists promoted members as learners.</summary>
    public const string OldVersion = "3.5.16";

    public const string OldImage = "old-etcd";

    /// <summary><c>KV_ETCD</c> names another etcd, for a check by hand with a version that Debian does not have.
    /// </summary>
    public static string Program => Environment.GetEnvironmentVariable("KV_ETCD") ?? ProgramOf(Version);

    public static string ProgramOf(string version)
    {
        string cache = Environment.GetEnvironmentVariable("KV_CACHE")
            ?? Path.GetFullPath(Path.Combine(SourceFolder(), "../../../.cache"));
        return Path.Combine(cache, $"etcd-{version}/usr/bin/etcd");
    }

    public static void MustBeThere(string version = Version) => Assert.True(
        File.Exists(ProgramOf(version)), $"{ProgramOf(version)} is missing: run tests/tools/get-etcd.sh {version}.");

    private static string SourceFolder([CallerFilePath] string path = "") => Path.GetDirectoryName(path)!;
}
