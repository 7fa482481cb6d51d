using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Records in an annotation of the standby's pod that a trial has passed. A trial is a pod or Job that tests
/// in advance something that the standby needs to be promoted. If the annotation is lost, the trial runs again.
/// </summary>
/// <param name="Trial">The name of the trial, which becomes the last part of the annotation's key.</param>
/// <param name="Hash">A hash of everything that the trial's result depends on. A recorded pass counts only while this
/// hash stays the same.</param>
internal sealed record TrialRecord(V1Pod Standby, string Trial, string Hash)
{
    public bool HasPassed => Standby.GetAnnotation(Annotation) == Hash;

    private string Annotation => $"{Names.Group}/tried-{Trial}";

    /// <summary>Notes in an annotation of the standby's pod that this test of the standby's site has passed. Nothing is
    /// written if another pod has taken that pod's name.</summary>
    public Task NotePassAsync(IKubernetesClient client, CancellationToken token) => client.ModifyAsync<V1Pod>(
        Standby.Name(),
        Standby.Namespace(),
        pod =>
        {
            pod.SetAnnotation(Annotation, Hash);
            return pod.Uid() == Standby.Uid();
        },
        token);
}
