using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

public sealed class KvAdoptionStatus : ApiModel
{
    [Description("Phase of the adoption: Joining, AwaitingFinalize, Finalizing or Adopted.")]
    public string? Phase { get; set; }

    [ItemsMaximum(32)]
    [Description("Everything that blocks the adoption, with what to do. It is also filled while spec.paused is true.")]
    public IList<string>? Obstacles { get; set; }

    [ItemsMaximum(32)]
    [XListMapKeys("id")]
    [Description("Members that the operator does not manage, such as the original etcd members.")]
    public IList<KvForeignMemberStatus>? ForeignMembers { get; set; }

    [Description("True if etcd must be in this namespace, unless the operator is given adoption ranges.")]
    public bool? NamespaceOnly { get; set; }

    [Description(
        "Time when the adoption finished, with no original member left. After that, the operator no longer contacts " +
        "spec.bootstrap.fromEtcd.endpoints.")]
    public DateTime? AdoptedAt { get; set; }
}

/// <summary>One of the etcd members that a cluster had before the operator began to adopt it.</summary>
public sealed class KvForeignMemberStatus : ApiModel
{
    [Description("Member ID, in hexadecimal.")]
    public string Id { get; set; } = "";

    [Description("Name of the member in etcd's member list.")]
    public string? Name { get; set; }

    [Description("Peer URL of the member.")]
    public string? PeerUrl { get; set; }

    [Description("Raft role of the member: Leader, Voter or Learner.")]
    public string? Role { get; set; }

    [Description("True if the member passes the operator's health check.")]
    public bool? Healthy { get; set; }

    [Description("Version of etcd that the member reports.")]
    public string? Version { get; set; }
}
