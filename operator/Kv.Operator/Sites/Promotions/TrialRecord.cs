using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Notes on the standby's pod that a trial has passed. If the note is lost, the trial runs again.</summary>
/// <param name="Trial">The end of the annotation's name.</param>
/// <param name="Hash">Covers all that the result depends on.</param>
internal sealed record TrialRecord(V1Pod Standby, string Trial, string Hash)
{
    public bool HasPassed => Standby.GetAnnotation(Annotation) == Hash;

    private string Annotation => $"{Names.Group}/tried-{Trial}";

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
