using System.Reflection;
using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>The program's version and usage texts.</summary>
public static class ProductText
{
    /// <summary>The etcd version whose API, file formats and peer protocol this server implements. It is independent of
    /// <see cref="NodeVersions.Release"/>.</summary>
    public static string ServerVersion => "3.7.1";

    /// <summary>The usage text, with the name under which the program was invoked.</summary>
    public static string Usage(string program) => $"""
        Usage:

          {program} [flags]
            Start a node.

          {program} --version
            Show the version.

          {program} -h | --help
            Show the flags.

          {program} --config-file PATH
            Start a node with the settings in a YAML file. Other flags and ETCD_* variables are ignored.

          {program} snapshot | hashkv | defrag | check | copy
            Manage snapshots and the data files of a stopped node. Each command has its own --help.

        """;

    public static string Runtime => RuntimeInformation.FrameworkDescription;

    public static string Revision { get; } =
        typeof(ProductText).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .FirstOrDefault(each => each.Key == "SourceRevision")?.Value ?? "Not provided";

    /// <summary>The platform and architecture use Go's names (GOOS and GOARCH).</summary>
    public static string Platform =>
        OperatingSystem.IsLinux() ? "linux" : OperatingSystem.IsMacOS() ? "darwin" : "windows";

    public static string Architecture => RuntimeInformation.ProcessArchitecture switch
    {
        System.Runtime.InteropServices.Architecture.X64 => "amd64",
        var other => other.ToString().ToLowerInvariant(),
    };

    /// <summary>The output of <c>--version</c>: etcd's four lines, then the release. Tools read the first.</summary>
    public static string Version() =>
        $"etcd Version: {ServerVersion}\nGit SHA: {Revision}\nGo Version: none ({Runtime})\n" +
        $"Go OS/Arch: {Platform}/{Architecture}\nkv-node release: {NodeVersions.Release}\n";
}
