using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Describes a restore, a recovery or a promotion as a few stages. The operator's messages about volumes, pods
/// and learners are added only on request, or once a stage has not advanced for a while, because they then say what it
/// waits for.</summary>
internal sealed class RestoreProgress(bool isVerbose, TimeProvider time)
{
    public static readonly TimeSpan QuietMax = TimeSpan.FromSeconds(30);

    private string _stage = "";
    private long _stageStart;

    /// <summary>Describes the stages that a KvRestore reports.</summary>
    public string OfRestore(JsonNode restore)
    {
        string message = restore.Text(RestoreField.Message);
        return restore.Text(RestoreField.Phase) switch
        {
            nameof(RestorePhase.Preparing) => Describe("Stage 1 of 3: preparing the data.", message),
            nameof(RestorePhase.AwaitingConfirmation) or nameof(RestorePhase.Switching) =>
                Describe("Stage 2 of 3: switching to that data.", message),
            _ => message,
        };
    }

    /// <summary>Describes the last stage, which begins when the KvRestore is done.</summary>
    public string OfRestoredCluster(ClusterView cluster) => Describe($"Stage 3 of 3: {Joining(cluster)}", cluster);

    /// <summary>Describes a new cluster that starts from a backup.</summary>
    public string OfNewCluster(ClusterView cluster) =>
        Describe(cluster.Id == "" ? "Stage 1 of 2: restoring the data." : $"Stage 2 of 2: {Joining(cluster)}", cluster);

    private static string Joining(ClusterView cluster) =>
        $"adding members, {cluster.Status.Number(StatusField.ReadyReplicas) ?? 0} of " +
        $"{cluster.Spec.Text(SpecField.Replicas)} ready.";

    private string Describe(string stage, ClusterView cluster) =>
        Describe(stage, cluster.Status.Text(StatusField.Message));

    private string Describe(string stage, string details)
    {
        if (stage != _stage)
            (_stage, _stageStart) = (stage, time.GetTimestamp());
        bool isSlow = time.GetElapsedTime(_stageStart) >= QuietMax;
        return isVerbose || isSlow ? $"{stage} {details}".TrimEnd() : stage;
    }
}
