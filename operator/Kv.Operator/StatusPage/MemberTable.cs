using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Primitives;

namespace Kv.Operator.StatusPage;

/// <summary>Renders the table of a cluster's members.</summary>
internal sealed class MemberTable(V1KvCluster cluster)
{
    private static readonly string[] Columns = ["Member", "Role", "Serving", "Version", "Database", "Node", "State"];

    public Markup Write(string id, string caption, IList<KvMemberStatus> members) =>
        Tables.Of(id, caption, Columns, members.Select(Row));

    /// <summary>Renders the cells of one member's row in the status page's table of members.</summary>
    private Markup[] Row(KvMemberStatus member) =>
    [
        DisplayFormat.Text(member.Name),
        member.Role == "Leader" ? Markup.Of($"<strong>Leader</strong>") : DisplayFormat.Text(member.Role),
        DisplayFormat.YesOrNo(member.Healthy, "yes", "no"),
        DisplayFormat.Text(member.Version),
        DatabaseSize(member),
        member.Zone is { Length: > 0 } zone ? Markup.Of($"{member.Node}, {zone}") : DisplayFormat.Text(member.Node),
        State(member),
    ];

    /// <summary>Renders the size of a member's database for the status page and, if the storage quota is known, a meter
    /// that changes colour at 80 and 90 percent of the quota.</summary>
    private Markup DatabaseSize(KvMemberStatus member)
    {
        if (member.DbSize is not { } size)
            return DisplayFormat.Nothing;
        string inUse = member.DbSizeInUse is { } used ? $", {DisplayFormat.RoughBytes(used)} in use" : "";
        if (Quota() is not { } quota)
            return Markup.Of($"{DisplayFormat.RoughBytes(size)}{inUse}");
        string sizeOfQuota = $"{DisplayFormat.RoughBytes(size)} of {DisplayFormat.Bytes(quota)}";
        return Markup.Of(
            $"""
            <meter min="0" max="{quota}" low="{quota / 10 * 8}" high="{quota / 10 * 9}" optimum="0" value="{size}"
            aria-label="Database size of {member.Name}"></meter> <span class="size">{sizeOfQuota}{inUse}</span>
            """);
    }

    /// <summary>Returns the cluster's storage quota in bytes. If the spec has no quota, or one that cannot be parsed
    /// because the spec is invalid, the result is the default quota from the status, which may be null.</summary>
    private long? Quota() => QuantityText.Parse(cluster.Spec.Storage.Quota) is { } quota
        ? (long)Math.Ceiling(quota)
        : cluster.Status?.DefaultQuota;

    /// <summary>Renders the status page's cell about a member's state: its phase, since when it has been unhealthy, its
    /// restarts, the reason for a phase other than Ready, and its alarms.</summary>
    private static Markup State(KvMemberStatus member)
    {
        IEnumerable<Markup> alarms = (member.Alarms ?? []).Select(alarm =>
            Markup.Of($""" <span class="no">{StatusIcons.Bad}Alarm {alarm}</span>"""));
        Markup unhealthySince = member.SilentSince is { } since
            ? Markup.Of($", became unhealthy {DisplayFormat.Time(since)}")
            : Markup.Empty;
        Markup restarts = member.Restarts is { } count and > 0 ? Markup.Of($", restarts: {count}") : Markup.Empty;

        // The phase "Ready" is shown as "Joined". The phase only means that the member has joined the cluster, so the
        // word "Ready" would mislead in the row of an unhealthy member.
        bool hasJoined = member.Phase == nameof(MemberPhase.Ready);
        string? phase = hasJoined ? "Joined" : member.Phase;
        Markup why = !hasJoined && member.Reason is { Length: > 0 } reason ? Markup.Of($". {reason}") : Markup.Empty;
        return Markup.Of($"{phase}{unhealthySince}{restarts}{why}{alarms}");
    }
}
