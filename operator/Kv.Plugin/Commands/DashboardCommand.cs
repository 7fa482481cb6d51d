using System.CommandLine;
using System.Globalization;
using Kv.Plugin.Dashboard;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>Offers the operator's status page at a local address, until the user interrupts the command.</summary>
internal static class DashboardCommand
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(2);

    private static readonly Option<string?> Port = Invocation.Text("--port", "the local port; default: a free one");

    public static Subcommand It { get; } = Subcommand.Of(
        "dashboard", "Forwards a local port to the status page of the leading operator", [Port], RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        if (!ushort.TryParse(run.Of(Port) ?? "0", CultureInfo.InvariantCulture, out ushort port))
            throw new PluginException($"--port must be a number up to {ushort.MaxValue}, and not {run.Of(Port)}");
        try
        {
            string space = run.Kubectl.Namespace ?? await OperatorPod.FindNamespaceAsync(run.Kubectl);
            using var page = new PageForward(run.Kubectl with { Namespace = space }, port);
            string shown = Describe(space, await page.FollowLeaderAsync());
            run.Screen.Line($"The status page is at {page.Address}", Tone.Strong);
            run.Screen.Line("Press Ctrl-C to stop.");
            run.Screen.Line(shown);

            using var timer = new PeriodicTimer(CheckInterval);
            while (await timer.WaitForNextTickAsync(run.Interrupted))
            {
                string state = await TryToFollowAsync(page, space);
                run.Interrupted.ThrowIfCancellationRequested();
                if (state != shown)
                    run.Screen.Line(shown = state);
            }
        }
        catch (OperationCanceledException) when (run.Interrupted.IsCancellationRequested)
        {
            // Ctrl-C is the normal way to end this command.
        }

        return 0;
    }

    /// <summary>Once the page has answered, a failure no longer ends the command, because operators restart and
    /// networks come back.</summary>
    /// <returns>A line that tells the user where the port leads, or what the command waits for.</returns>
    private static async Task<string> TryToFollowAsync(PageForward page, string space)
    {
        try
        {
            return Describe(space, await page.FollowLeaderAsync());
        }
        catch (PluginException exception)
        {
            return $"Retrying: {exception.Message}";
        }
    }

    private static string Describe(string space, string pod) => $"Forwarding to {space}/{pod}.";
}
