using k8s.Models;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>The pods of a long-running helper, such as the archiver or the standby, after a pass of
/// <see cref="ToolPodKeeper"/>.</summary>
internal sealed record KeptPod
{
    /// <summary>The pod that has the wanted settings, or null if there is no such pod yet.</summary>
    public V1Pod? Current { get; init; }

    /// <summary>A working pod with earlier settings, or null if there is none. The caller deletes this pod once it has
    /// seen the pod with the wanted settings work.</summary>
    public V1Pod? Predecessor { get; init; }

    /// <summary>Why no pod runs with the wanted settings, or null if no problem is known.</summary>
    public Assessment? Problem { get; init; }
}
