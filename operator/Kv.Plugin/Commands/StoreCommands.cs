using System.CommandLine;
using Kv.Plugin.Store;

namespace Kv.Plugin.Commands;

/// <summary>The commands that call a member through a forwarded port.</summary>
internal static class StoreCommands
{
    private static readonly Argument<string[]> Etcdctl =
        new("arguments") { Description = "as for etcdctl; put the options below, such as -n, before these" };

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "ctl",
            "Runs etcdctl with the cluster's address and credentials",
            [Invocation.Cluster, Etcdctl, Invocation.Member, Invocation.Secret],
            CtlAsync),
    ];

    /// <summary>Puts <c>--</c> before etcdctl's command, so that all that follows reaches etcdctl unchanged.</summary>
    public static string[] MarkEtcdctlArguments(string[] arguments)
    {
        string[] own = ["-n", "--namespace", "--context", "--kubeconfig", "--as", "--member", "--secret"];
        int words = 0;
        for (int index = 0; index < arguments.Length && arguments[index] != "--"; index++)
        {
            string word = arguments[index];
            if (own.Contains(word.Split('=')[0]))
                index += word.Contains('=') ? 0 : 1;
            else if (++words == 3)
                return [.. arguments[..index], "--", .. arguments[index..]];
            else if (words == 1 && word != "ctl")
                break;
        }

        return arguments;
    }

    public static Task<StoreSession> OpenAsync(Invocation run) =>
        StoreSession.OpenAsync(run.Kubectl, run.Name, run.Of(Invocation.Member), run.Of(Invocation.Secret));

    private static async Task<int> CtlAsync(Invocation run)
    {
        using StoreSession session = await OpenAsync(run);
        return await session.RunEtcdctlAsync(run.Of(Etcdctl) ?? [], run.Interrupted);
    }
}
