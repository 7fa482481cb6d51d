using k8s.Models;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.ToolPods;

/// <summary>The state of a long-lived tool after a pass of <see cref="ToolPodKeeper"/>.</summary>
internal sealed record KeptPod
{
    /// <summary>The pod with the wanted settings; null if there is none yet.</summary>
    public V1Pod? Current { get; init; }

    /// <summary>A working pod with earlier settings. It stays until the feature has seen the current one work.
    /// </summary>
    public V1Pod? Predecessor { get; init; }

    /// <summary>Why no pod runs with the wanted settings, if that is known.</summary>
    public Assessment? Problem { get; init; }
}
