using k8s.Models;

namespace Kv.Operator.Sites.Standbys;

/// <summary>A standby's pod that has answered in this pass.</summary>
/// <param name="Member">The future first member, whose volume the pod has.</param>
internal sealed record ReportingStandby(V1Pod Pod, string Member, StandbyStatus Data);
