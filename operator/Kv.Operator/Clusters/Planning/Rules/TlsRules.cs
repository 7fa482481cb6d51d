using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using static Kv.Operator.Clusters.Model.IssuerStep;
using static Kv.Operator.Clusters.Model.TlsMode;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Turns TLS on and off and changes its issuer. Each step only changes status.tls; the pod template follows
/// from it, and the rolling update does the rest. A change can be reversed at every step.
/// <code>
/// Plain ◄─ roll ─► PlainPreferred ◄─ peer URLs ─► TlsPreferred ◄─ roll ─► Tls
/// </code></summary>
/// <remarks>A change starts when spec.tls differs from status.tls, which stores the <see cref="TlsMode"/> and
/// <see cref="IssuerStep"/> of each port. A port moves one mode at a time, because only members in neighboring modes
/// can talk to each other. To turn TLS on, the members first restart one by one to accept both TLS and plain text. Once
/// all are updated and healthy, the operator switches to TLS without a restart, and for the peer port updates each
/// member's peer URL. Finally the members restart to refuse plain text. For the client port, that step waits until no
/// member has seen a plain-text client for <c>TrustSettling</c>, unless the user forces it. Turning TLS off takes the
/// same steps in reverse. To change the issuer, the members restart to mount the <c>TlsBridge</c> Secret. It gets the
/// new CA and then the new certificate, each followed by a wait of <c>TrustSettling</c> for the pods to load it, and
/// the members restart again to mount the new issuer's Secret. Every step is stored in the status before a pod changes,
/// so a restarted operator continues from there; if the status is lost, the modes are derived from the pods. No step
/// times out: a stalled change waits, and the cluster keeps running in the intermediate mode.</remarks>
public static class TlsRules
{
    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(3);

    /// <summary>Records the next step of a change to TLS, or returns null if no step can be taken now. This rule runs
    /// before the rules that create pods, because the pod template depends on the step that status.tls records. If this
    /// pass has computed the template for another step, the rule waits for the next pass.</summary>
    public static ClusterAction? Advance(PlanContext context) =>
        context.Observed.Record.Tls is { } record && record != context.Desired.TlsOfTemplate
            ? context.Wait("the status to show how the members use TLS")
            : Steps(context).FirstOrDefault(step => !step.IsPassive);

    /// <summary>Reports what a change to TLS is blocked by or waiting for, or returns null if there is nothing to
    /// report. A wait for the rollout window is not reported, so that the cluster stays ready, as with any other
    /// deferred setting.</summary>
    public static ClusterAction? Await(PlanContext context) => Steps(context)
        .Where(step => step != AwaitWindow(context)).OrderBy(step => step is not ClusterAction.Blocked)
        .FirstOrDefault();

    /// <summary>Changes the next member's peer URL in etcd's member list between http and https, after the peer port
    /// has switched to or from TLS. Returns null if all URLs have the right scheme. It also returns null while the
    /// change is unsafe, because a voter is unhealthy, the voters disagree about the member list, or a pod still
    /// refuses the new scheme.</summary>
    public static ClusterAction? UpdatePeerUrl(PlanContext context)
    {
        if (context.Observed.Record.Tls?.Peer is not { } state || FindWrongPeerUrl(context, state) is not { } entry)
            return null;
        TlsMode incompatibleMode = state.UsesTls ? Plain : Tls;
        return context is { Quorum.AreAllHealthy: true, DoViewsAgree: true } &&
            context.Members.All(member => member.Pod?.PeerPort != incompatibleMode)
            ? new ClusterAction.UpdatePeerUrl(
                entry.Member, entry.Id, $"Its peers now use {NameOf(state.UsesTls)} to reach it.")
            : null;
    }

    /// <summary>The names of the clients that still use the protocol (TLS or plain text) which the client port is about
    /// to refuse.</summary>
    public static IEnumerable<string> ClientsToWaitFor(PlanContext context) =>
        from desired in context.Desired.Tls
        where desired is { Port: TlsPort.Client, Mode: not TlsPreferred }
        from user in context.Observed.PortUsers
        where user.HasTls == (desired.Mode == Plain)
        select user.Name;

    /// <summary>Derives each port's TLS mode from the running pods. This fills status.tls when the cluster has just
    /// formed, or when its status was lost.</summary>
    internal static TlsRecord Recall(PlanContext context)
    {
        TlsRecord record = context.Desired.TlsOfTemplate;
        foreach (DesiredTls desired in context.Desired.Tls)
        {
            TlsMode[] modes =
            [
                .. context.Observed.Pods.Where(pod => pod.IsOurs || pod.IsLeftOver)
                    .Select(pod => pod.ModeOf(desired.Port)).OfType<TlsMode>().Distinct(),
            ];

            // If all pods accept only one protocol, that is the mode. Otherwise a change is halfway, and the mode must
            // accept both. It prefers the protocol that some pod insists on, or else the protocol that the spec leads
            // to.
            TlsMode mode = modes switch
            {
                [] => record.Of(desired.Port).Mode,
                [Plain or Tls] => modes[0],
                _ when modes.Contains(Plain) => PlainPreferred,
                _ => modes.Contains(Tls) || desired.Mode != Plain ? TlsPreferred : PlainPreferred,
            };
            record = record.With(desired.Port, new TlsState(mode));
        }

        return record;
    }

    private static IEnumerable<ClusterAction> Steps(PlanContext context) => context.Observed.Record.Tls is { } record
        ? context.Desired.Tls.Select(desired => Step(context, desired, record.Of(desired.Port))).OfType<ClusterAction>()
        : [];

    /// <summary>Returns the next step for one port, or the wait or problem that holds that step back. Returns null if
    /// the port already matches the spec.</summary>
    private static ClusterAction? Step(PlanContext context, DesiredTls desired, TlsState state)
    {
        if (state.Step != None || (desired.HasNewIssuer && state.UsesTls))
            return ChangeIssuer(context, desired, state);
        if (state.Mode == desired.Mode)
            return null;

        // The port moves one mode towards the spec: Plain, PlainPreferred, TlsPreferred, Tls, or the reverse. The three
        // cases below begin to accept both protocols, change the preferred protocol, and refuse the other protocol.
        var next = new TlsState(state.Mode < desired.Mode ? state.Mode + 1 : state.Mode - 1);
        string port = desired.Port.ToString().ToLowerInvariant();
        if (!state.AcceptsBoth)
        {
            return BeforeAcceptingBoth(context, desired) ?? new ClusterAction.SwitchTls(
                desired.Port, next, $"The {port} port will accept both TLS and plain text.");
        }

        if (next.AcceptsBoth)
        {
            ClusterAction? problem = UnlessRefused(context, desired, AwaitCertificates(context) ?? AwaitRoll(context));
            return problem ?? new ClusterAction.SwitchTls(
                desired.Port, next, $"The {port} port accepts both, and {NameOf(next.UsesTls)} is now used on it.");
        }

        return BeforeRefusing(context, desired, state, next.Mode) ?? new ClusterAction.SwitchTls(
            desired.Port, next, $"The {port} port will accept only {NameOf(next.UsesTls)}.");
    }

    /// <summary>Returns the wait or problem that keeps a port from accepting both TLS and plain text, or null if the
    /// port may do so now.</summary>
    private static ClusterAction? BeforeAcceptingBoth(PlanContext context, DesiredTls desired)
    {
        if (UnlessRefused(context, desired, AwaitCertificates(context)) is { } problem)
            return problem;

        // Without a member list, the step waits only until the quorum counts as lost, and then goes ahead. The members
        // may lack a quorum because some use TLS and others plain text, and accepting both protocols repairs that.
        if (context.Observed.Members is null)
            return context.HasLostQuorum ? null : context.Wait("a quorum of voters");

        // A member that can accept both protocols on one port also lists that port's clients (PortUsers).
        if (context.Ready.FirstOrDefault(member => member.Answer is { PortUsers: null }) is { } old)
        {
            return Refuse(desired, $"the image of {old.Name} cannot serve both TLS and plain text " +
                "on one port. Upgrade the cluster first");
        }

        if (desired.LeavesNoLogin && context.Observed.IsAuthEnabled is null)
            return context.Wait("a member to say whether authentication is on");
        return desired.LeavesNoLogin && context.Observed.IsAuthEnabled == true
            ? Refuse(
                desired,
                "authentication is on, and the operator would have no login. " +
                "Set spec.auth.enabled or spec.auth.secretName first")
            : null;
    }

    /// <summary>Returns the wait or problem that keeps a port from refusing either TLS or plain text, or null if the
    /// port may do so now.</summary>
    private static ClusterAction? BeforeRefusing(PlanContext context, DesiredTls desired, TlsState state, TlsMode next)
    {
        // The waits are skipped if a member still runs in the target mode, because nothing can depend yet on the
        // protocol that this mode refuses. They are also skipped if the only member is down and goes back to plain
        // text. Skipping the waits lets the user revert a stalled change.
        bool isReverting = context.Members.Any(member => member.Pod?.ModeOf(desired.Port) == next) ||
            (next == Plain && context.Members is [{ IsDown: true, Pod.Problem: not PodProblem.None }]);
        if (isReverting)
            return null;
        if (UnlessRefused(context, desired, AwaitRoll(context)) is { } problem)
            return problem;
        if (desired.Port == TlsPort.Peer)
        {
            return FindWrongPeerUrl(context, state) is { } entry
                ? context.Wait($"the member list to show the new peer URL of {entry.Member}")
                : null;
        }

        return desired.IsForced ? null : AwaitClients(context, hasTls: next == Plain);
    }

    /// <summary>Waits until no client has used the protocol that is about to be refused for a whole settling period,
    /// and then returns null. A member forgets its clients when it restarts, so each member must have been ready for
    /// the whole period.</summary>
    /// <param name="hasTls">True if TLS is about to be refused, and false if plain text is.</param>
    private static ClusterAction.Wait? AwaitClients(PlanContext context, bool hasTls)
    {
        TimeSpan period = context.Desired.Times.TrustSettling;
        string quiet = $"{(long)period.TotalSeconds} seconds in which no client uses {NameOf(hasTls)}";
        string users = string.Join(", ", ClientsToWaitFor(context));
        if (users.Length > 0)
        {
            return new ClusterAction.Wait(
                $"{quiet}. These have used it within that time: {users}. To cut them off, annotate the " +
                $"cluster with kvoperator.io/refuse-clients={(hasTls ? "tls" : "plain")}",
                Recheck);
        }

        if (context.Members.FirstOrDefault(member => member.Answer is { PortUsers: null }) is { } silent)
        {
            return new ClusterAction.Wait($"{silent.Name} to list its clients, " +
                "for which the operator's user needs the role root", Recheck);
        }

        return context.Members.All(member => context.Now - member.Pod!.ReadySince >= period)
            ? null
            : new ClusterAction.Wait(quiet, Recheck);
    }

    /// <summary>Returns the next step in changing the issuer of a port's certificates, or the wait or problem that
    /// holds that step back.</summary>
    private static ClusterAction ChangeIssuer(PlanContext context, DesiredTls desired, TlsState state)
    {
        if (desired.LocksOutUsers && state.Step is None or Copying)
        {
            return Refuse(
                desired,
                "only the operator's CA issues the certificates of KvUsers. Move their clients to " +
                "spec.tls.client.users, and delete the KvUsers");
        }

        // During the change, the members mount the bridge Secret. It gets the old certificate, then the new CA, and
        // then the new certificate. Each case names what to wait for, the next step, and that step's message.
        (ClusterAction? problem, IssuerStep next, string what) = state.Step switch
        {
            None => (UnlessRefused(context, desired, AwaitBridge(context, desired, TimeSpan.Zero)), Copying,
                "the members restart with a copy of the old certificate"),
            Copying when !desired.HasNewIssuer => (null, Leaving, "the change was withdrawn"),
            Copying => (AwaitRoll(context), Trusting, "the members trust both CAs"),
            Trusting => (AwaitBridge(context, desired, context.Desired.Times.TrustSettling) ?? AwaitRoll(context),
                Presenting, "the members present the new certificate"),
            Presenting => (AwaitBridge(context, desired, context.Desired.Times.TrustSettling), Leaving,
                "the members restart, and trust only the new CA"),
            _ => (AwaitRoll(context), None, "the change is complete"),
        };
        return problem ?? new ClusterAction.SwitchTls(
            desired.Port, state with { Step = next }, $"Changing the issuer in {desired.Field}: {what}.")
        {
            DropsBridge = next == None,
        };
    }

    /// <summary>Waits until the bridge Secret, which the members mount during a change of the issuer, has had its
    /// present contents for the given time. Returns null once it has.</summary>
    private static ClusterAction.Wait? AwaitBridge(PlanContext context, DesiredTls desired, TimeSpan age) =>
        AwaitCertificates(context) ??
        (context.Observed.BridgedAt.TryGetValue(desired.Port, out DateTimeOffset at) && context.Now - at >= age
            ? null
            : new ClusterAction.Wait($"all pods to load the changed certificates of {desired.Field}", Recheck));

    private static ClusterAction.Wait? AwaitCertificates(PlanContext context) =>
        context.Observed.AreCertificatesReady ? null : context.Wait("the certificates in spec.tls");

    /// <summary>Waits until the rolling update has given all members the present TLS settings, and all are healthy.
    /// Returns null once that is so.</summary>
    private static ClusterAction.Wait? AwaitRoll(PlanContext context)
    {
        if (context.Members.All(member => member is { IsUpdated: true, IsHealthy: true }))
            return null;
        return AwaitWindow(context) ?? context.Wait("all members to be healthy with the new TLS settings");
    }

    private static ClusterAction.Wait? AwaitWindow(PlanContext context) =>
        context.IsRolloutDeferred && context.Ready.Any(member => member.IsOutdated)
            ? new ClusterAction.Wait($"the rollout window at {context.Desired.NextWindow:u}", Recheck)
            : null;

    /// <summary>Refuses the change to TLS while etcd members that the operator does not manage may belong to the
    /// cluster. Otherwise returns the given action, which may be null.</summary>
    private static ClusterAction? UnlessRefused(PlanContext context, DesiredTls desired, ClusterAction? next) =>
        context.IsAdopting || context.Others.Any()
            ? Refuse(desired, "etcd members belong to the cluster, and the operator cannot change their ports")
            : next;

    private static ClusterAction.Blocked Refuse(DesiredTls desired, string why) =>
        new(BlockReason.TlsChangeRefused, $"The change of {desired.Field} is on hold, because {why}.");

    private static MemberEntry? FindWrongPeerUrl(PlanContext context, TlsState state) =>
        context.Observed.Members?.FirstOrDefault(entry =>
            entry.IsOurs && entry.PeerUrl.StartsWith("https:", StringComparison.Ordinal) != state.UsesTls);

    private static string NameOf(bool isTls) => isTls ? "TLS" : "plain text";
}
