using Etcdserverpb;
using Kv.Ctl.Connections;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using static Kv.Ctl.Parsing.CommandException;

namespace Kv.Ctl.Commands;

internal static class LockCommands
{
    private const int SessionSeconds = 60;

    private static readonly Flag
        Ttl = new("ttl", FlagKind.Number, "seconds until the lock is released if this process dies", "10"),
        Listen = new("listen", FlagKind.Switch, "print each new leader instead of campaigning", Letter: 'l');

    public static IReadOnlyList<Command> All =>
    [
        new("lock <name> [-- command [arguments]]", "Hold a lock until interrupted or while a command runs", LockAsync)
        {
            Details = "The command gets the variables ETCD_LOCK_KEY and ETCD_LOCK_REV. Its exit code is passed on.",
            Flags = [Ttl],
        },
        new("elect <name> [proposal]", "Campaign in an election, or observe it", ElectAsync) { Flags = [Listen] },
    ];

    private static Task LockAsync(CommandContext context)
    {
        if (context.Arguments.Words is not [string name, .. var command])
            throw BadArguments("lock takes a lock name argument and an optional command to execute");
        long seconds = context.Arguments.Number(Ttl) is > 0 and long given ? given : SessionSeconds;
        return HoldAsync(context, new Claim(name, "", seconds, command, "session expired"));
    }

    private static Task ElectAsync(CommandContext context) =>
        (context.Arguments.Words, context.Arguments.IsOn(Listen)) switch
        {
            ([var name], true) => ObserveAsync(context, name),
            ([var name, var proposal], false) =>
                HoldAsync(context, new Claim(name, proposal, SessionSeconds, [], "elect: session expired")),
            ([_], false) => throw BadArguments("no proposal argument but -l not set"),
            ([_, _], true) => throw BadArguments("proposal given but -l is set"),
            _ => throw BadArguments("elect takes one election name argument and an optional proposal argument"),
        };

    private static async Task ObserveAsync(CommandContext context, string name)
    {
        var queue = new LockQueue(context.Client, name);
        context.Terminal.TrapSignals();
        await UntilInterruptedAsync(queue.ObserveAsync(context.Printer.PrintKeys, context.Terminal.Interrupted));
    }

    private static async Task HoldAsync(CommandContext context, Claim claim)
    {
        ClusterClient client = context.Client;
        context.Terminal.TrapSignals();
        LeaseGrantResponse lease = await client.CallAsync(
            Rpc.LeaseGrant,
            new() { TTL = claim.Seconds },
            new(IsRepeatable: true, TimeLimit: null),
            context.Terminal.Interrupted);

        // A signal does not stop the renewal: the lock must be held until a running command has ended.
        using var released = new CancellationTokenSource();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Terminal.Interrupted, released.Token);
        Task expiry = RenewAsync(client, lease, claim, released.Token);
        try
        {
            var acquiring = new LockQueue(client, claim.Name).AcquireAsync(lease.ID, claim.Value, stop.Token);
            await await Task.WhenAny(expiry, acquiring);
            if (await acquiring is not { Kvs: [var own] } held)
                throw new CommandException(ExitCode.Error, claim.ExpiryMessage);
            if (claim.Command.Length > 0)
            {
                await ChildProcess.RunAsync(
                    claim.Command, ("ETCD_LOCK_KEY", own.Key.ToText()), ("ETCD_LOCK_REV", $"{held.Header.Revision}"));
                return;
            }

            context.Printer.PrintKeys(held);
            await UntilInterruptedAsync(expiry.WaitAsync(stop.Token));
        }
        finally
        {
            await released.CancelAsync();
            if (!expiry.IsFaulted)
                await RevokeAsync(client, lease.ID);
        }
    }

    private static async Task RenewAsync(
        ClusterClient client, LeaseGrantResponse lease, Claim claim, CancellationToken cancellationToken)
    {
        await new LeaseRenewal(client, lease.ID).RunAsync(TimeSpan.FromSeconds(lease.TTL), _ => { }, cancellationToken);
        throw new CommandException(ExitCode.Error, claim.ExpiryMessage);
    }

    private static async Task RevokeAsync(ClusterClient client, long lease)
    {
        try
        {
            await client.CallAsync(
                Rpc.LeaseRevoke,
                new() { ID = lease },
                new(IsRepeatable: true, client.CommandTimeout),
                CancellationToken.None);
        }
        catch (RequestException)
        {
            // The failure is logged, and the lease expires by itself. It must not hide the command's exit code.
        }
    }

    private static async Task UntilInterruptedAsync(Task work)
    {
        await Task.WhenAny(work);
        if (!work.IsCanceled)
            await work;
    }

    private sealed record Claim(string Name, string Value, long Seconds, string[] Command, string ExpiryMessage);
}
