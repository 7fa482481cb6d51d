namespace Kv.Primitives;

/// <summary>Determines which of etcd's programs this binary stands in for. The name comes from the link through which
/// it was started, or from the first argument: a container's command follows the image's entry point.</summary>
public static class InvokedName
{
    public const string Own = "kv-node";
    public const string Etcd = "etcd";
    public const string Etcdctl = "etcdctl";
    public const string Etcdutl = "etcdutl";

    // Environment.ProcessPath resolves links, so it does not have the name.
    private const string CommandLine = "/proc/self/cmdline";

    /// <summary>Returns the program's name, and the arguments without that name.</summary>
    public static (string Program, string[] Arguments) Resolve(string[] arguments)
    {
        string link = Of(File.Exists(CommandLine) ? File.ReadAllText(CommandLine).Split('\0')[0] : "");
        if (link is Own or Etcd && arguments is ["help", [not '-', ..], ..])
            arguments = [.. arguments[1..], "--help"];
        return link == Own && arguments is [string first, ..] && !first.StartsWith('-') && Of(first) != Own
            ? (Of(first), arguments[1..])
            : (link, arguments);
    }

    // People who keep several versions use names such as etcdctl3 or etcdctl-v3.5. These must not start a server.
    private static string Of(string path) => Path.GetFileName(path) switch
    {
        Etcd => Etcd,
        var name when name.Contains(Etcdctl, StringComparison.OrdinalIgnoreCase) => Etcdctl,
        var name when name.Contains(Etcdutl, StringComparison.OrdinalIgnoreCase) => Etcdutl,
        _ => Own,
    };
}
