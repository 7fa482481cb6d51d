using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Access.Users;

/// <summary>Writes the status of a KvUser, unless it is unchanged.</summary>
public sealed class UserStatus(IKubernetesClient client, ISnapshotEvents events, TimeProvider clock)
{
    public const string Ready = UserPhases.Ready;
    public const string Pending = UserPhases.Pending;

    public static string DescribeRefusal(KubernetesException refused) =>
        $"The API server rejected a request for the Secret: {refused.Status.Message}";

    /// <summary>Writes the phase, the message and the conditions. A new status whose phase is neither Ready nor Pending
    /// is also published as a warning event.</summary>
    /// <param name="add">Sets further fields of the status; null if there are none.</param>
    public async Task WriteAsync(
        V1KvUser user, string phase, string message, Action<KvUserStatus>? add, CancellationToken cancellationToken)
    {
        V1KvUser changed = KubernetesJson.Clone(user);
        KvUserStatus status = changed.Status;
        (status.ObservedGeneration, status.Phase, status.Message) = (user.Generation(), phase, message);
        add?.Invoke(status);
        status.Conditions = ConditionList.Replace(
            status.Conditions,
            each => each.Type is Ready or "Reconciling" or "Stalled",
            phase switch
            {
                Ready => [Condition(Ready, "True")],
                _ => [Condition(Ready, "False"), Condition(phase == Pending ? "Reconciling" : "Stalled", "True")],
            });
        if (KubernetesJson.Serialize(status) == KubernetesJson.Serialize(user.Status))
            return;
        await client.PatchStatusAsync(user, changed, cancellationToken);
        if (phase is not (Ready or Pending))
            events.Publish(user, isWarning: true, phase, message);

        V1Condition Condition(string type, string value) => StatusWriter.Condition(
            user.Status.Conditions,
            type,
            new Assessment(value, phase, message),
            clock.GetUtcNow().UtcDateTime,
            user.Generation());
    }
}
