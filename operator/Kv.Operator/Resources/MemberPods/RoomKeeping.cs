using k8s.Models;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Turns on kv-node's --compact-before-full, with which a member deletes the oldest history before the store
/// is full. The setting is a variable, because an image that does not know it ignores the variable, but would refuse to
/// start with the flag. It is not part of the template hash, so a pod gets it when it is next replaced.</summary>
internal static class RoomKeeping
{
    public const string Variable = "ETCD_COMPACT_BEFORE_FULL";

    private const string Flag = "--compact-before-full";

    /// <summary>Returns the variable for a member's pod. It returns none if spec.pod.flags has the flag, because
    /// kv-node rejects a setting that is given in both ways. It also returns none while an etcd cluster is being
    /// adopted, because the owner of that cluster may still need its history.</summary>
    public static V1EnvVar[] VariablesOf(ClusterLayout layout, V1Pod pod)
    {
        bool hasFlag = MemberPod.HasFlag(pod, Flag) || MemberPod.HasFlag(pod, Flag[1..]);
        return hasFlag || layout.IsAdopting ? [] : [new V1EnvVar { Name = Variable, Value = "true" }];
    }
}
