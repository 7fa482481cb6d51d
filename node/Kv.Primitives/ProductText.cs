using System.Reflection;
using System.Runtime.InteropServices;

namespace Kv.Primitives;

/// <summary>A line of the usage text.</summary>
public sealed record CommandSummary(string Name, string Text);

/// <summary>The program's version and usage texts.</summary>
public static class ProductText
{
    /// <summary>The etcd version whose API, file formats and peer protocol this server implements. It is independent of
    /// <see cref="NodeVersions.Release"/>.</summary>
    public static string ServerVersion => "3.7.1";

    /// <summary>The words that may follow the program's name, in the order of the usage text.</summary>
    public static IReadOnlyList<CommandSummary> Commands =>
    [
        new("etcdctl", "Read and write keys, and manage a running cluster"),
        new("etcdutl", "Run the commands below as etcd's tool of that name"),
        new("snapshot", "Take, list, check and restore snapshots"),
        new("archive", "Archive the log, restore any moment of it, or run a standby"),
        new("check", "Check the files of a stopped member for damage"),
        new("data", "Inspect, repair or detach the data of a stopped member"),
        new("copy", "Copy the data of a stopped member"),
        new("defrag", "Shrink the database of a stopped member"),
        new("migrate", "Change the storage version of a stopped member"),
        new("hashkv", "Print the hash of the keys in a database file"),
        new("gateway", "Forward TCP connections to a cluster"),
        new("version", "Print the version"),
        new("help", "Print this list, or the help of the command that follows"),
    ];

    /// <summary>The usage text, with the name under which the program was invoked.</summary>
    public static string Usage(string program) => $"""
        Usage:
          {program} COMMAND             Run a command. Each has its own --help.
          {program} [flags]             Start a member. '{program} --help' lists the flags.
          {program} --config-file PATH  Start a member from a YAML file, without other flags and ETCD_* variables.

        Commands:
        {string.Join('\n', Commands.Select(command => $"  {command.Name,-10}{command.Text}"))}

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
