using System.Diagnostics;
using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Output;
using Kv.Ctl.Parsing;
using Kv.Primitives;
using static Etcdserverpb.AlarmRequest.Types;
using static Etcdserverpb.DowngradeRequest.Types;

namespace Kv.Ctl.Commands;

internal static class MaintenanceCommands
{
    // etcdctl had this flag up to 3.5.
    private static readonly Flag DataDirectory =
        new("data-dir", FlagKind.Text, "defragment this directory of a stopped member instead");

    public static IReadOnlyList<Command> All =>
    [
        new("alarm", "Manage alarms")
        {
            Children = [new("list", "List the alarms", ListAlarmsAsync), new("disarm", "Clear them all", DisarmAsync)],
        },
        new("defrag", "Shrink the database file of each endpoint", DefragmentAsync)
        {
            Flags = [EndpointCommands.WholeCluster, DataDirectory],
        },
        new("move-leader <memberID>", "Make another member the leader", MoveLeaderAsync),
        new("downgrade", "Prepare the cluster for the previous minor version")
        {
            Children =
            [
                Downgrade("validate <version>", "Check that a downgrade is possible", DowngradeAction.Validate),
                Downgrade("enable <version>", "Start a downgrade", DowngradeAction.Enable),
                Downgrade("cancel", "Cancel the downgrade", DowngradeAction.Cancel),
            ],
        },
    ];

    private static async Task ListAlarmsAsync(CommandContext context)
    {
        context.Require(0, "alarm list command accepts no arguments");
        Print(context, await SendAsync(context, new AlarmRequest()));
    }

    private static async Task DisarmAsync(CommandContext context)
    {
        context.Require(0, "alarm disarm command accepts no arguments");
        var cleared = new AlarmResponse();
        foreach (AlarmMember alarm in (await SendAsync(context, new AlarmRequest())).Alarms)
        {
            AlarmResponse response = await SendAsync(
                context, new() { Action = AlarmAction.Deactivate, MemberID = alarm.MemberID, Alarm = alarm.Alarm });
            cleared.Alarms.Add(response.Alarms);
        }

        Print(context, cleared);
    }

    private static Task<AlarmResponse> SendAsync(CommandContext context, AlarmRequest request) =>
        context.Client.ReadAsync(Rpc.Alarm, request);

    private static void Print(CommandContext context, AlarmResponse list) => context.Printer.Print(
        list, list.Alarms.Select(each => $"memberID:{each.MemberID} alarm:{Responses.Show(each.Alarm)}"));

    private static async Task DefragmentAsync(CommandContext context)
    {
        if (context.Arguments.Text(DataDirectory) is [_, ..] directory)
        {
            await SnapshotFileCommands.PassOn(context, ["defrag", $"--data-dir={directory}"]);
            return;
        }

        bool hasFailed = false;
        foreach (string endpoint in await EndpointCommands.SelectAsync(context))
        {
            long start = Stopwatch.GetTimestamp();
            try
            {
                await context.Connect(endpoint).WriteAsync(Rpc.Defragment, new());
                context.Terminal.WriteLine($"Finished defragmenting {Describe()}");
            }
            catch (RequestException failure)
            {
                context.Terminal.WriteErrorLine($"Failed to defragment {Describe()}. ({failure.Message})");
                hasFailed = true;
            }

            string Describe() => $"etcd member[{endpoint}]. took {GoDuration.Format(Stopwatch.GetElapsedTime(start))}";
        }

        if (hasFailed)
            throw new CommandException(ExitCode.Error);
    }

    private static async Task MoveLeaderAsync(CommandContext context)
    {
        string text = context.Require(1, "move-leader command needs 1 argument")[0];
        var request = new MoveLeaderRequest { TargetID = GoNumber.ParseMemberId(text, fault => fault) };
        foreach (ClusterClient client in context.Settings.Endpoints.Select(context.Connect))
        {
            var status = await client.ReadAsync(Rpc.Status, new());
            if (status.Leader != status.Header.MemberId)
                continue;
            var response = await client.WriteAsync(Rpc.MoveLeader, request);
            context.Printer.Print(response, $"Leadership transferred from {status.Leader:x} to {request.TargetID:x}");
            return;
        }

        string endpoints = Responses.Show(context.Settings.Endpoints);
        throw CommandException.BadArguments($"no leader endpoint given at {endpoints}");
    }

    private static Command Downgrade(string usage, string summary, DowngradeAction action) =>
        new(usage, summary, async context =>
        {
            string version = action == DowngradeAction.Cancel ? "" : context.Arguments.Words switch
            {
                [] => throw CommandException.BadArguments("TARGET_VERSION not provided"),
                [""] => throw CommandException.BadArguments("target version not provided"),
                [var given] => given,
                _ => throw CommandException.BadArguments("too many arguments"),
            };
            var response = await context.Client.WriteAsync(Rpc.Downgrade, new() { Action = action, Version = version });
            context.Printer.Print(
                response, $"Downgrade {usage.Split(' ')[0]} success, cluster version {response.Version}");
        });
}
