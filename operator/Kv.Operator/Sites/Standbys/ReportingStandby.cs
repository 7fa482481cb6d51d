using k8s.Models;

namespace Kv.Operator.Sites.Standbys;

/// <summary>A standby's pod that has answered the operator in this pass, together with its answer.</summary>
/// <param name="Member">The name of the member that will start on the pod's volume once the standby is promoted.
/// </param>
/// <param name="Data">The pod's report on how far it has replayed the source cluster's log.</param>
internal sealed record ReportingStandby(V1Pod Pod, string Member, StandbyStatus Data);
