using System.Net;
using k8s.Models;
using Kv.Kubernetes;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A ValidatingAdmissionPolicy that denies one kind of request, or the pods with one image. Like the API
/// server, it answers with the code for an invalid object.</summary>
internal sealed class SimulatedPolicy
{
    public const string Denial = "ValidatingAdmissionPolicy 'rules' with binding 'rules' denied request: not here";

    private const string CreatePod = "create V1Pod";

    public SimulatedPolicy(Harness world)
    {
        // A dry run reaches only the first hook, and a request that creates nothing reaches only the second.
        world.Api.Forbids = entity => Denies($"create {entity.GetType().Name}", entity) ? throw Refusal() : null;
        world.CallFaultInjector.Forbid = call => Denies(call.What, call.After) ? throw Refusal() : false;

        // The Job of a snapshot runs the last image that ran on all members.
        world.Snapshots.RefusalOfPod = () =>
            DeniedCall == CreatePod || BannedImages.Contains(world.Cluster?.Status.Image ?? "") ? Denial : null;
    }

    /// <summary>The kind of request that is denied, as in <see cref="Call.What"/>; null if there is none.</summary>
    public string? DeniedCall { get; set; }

    public HashSet<string> BannedImages { get; } = [];

    /// <summary>If true, the requests fail because a webhook does not answer.</summary>
    public bool IsWebhookDown { get; init; }

    public void Lift()
    {
        DeniedCall = null;
        BannedImages.Clear();
    }

    private bool Denies(string what, object? entity) => what == DeniedCall ||
        (what == CreatePod && entity is V1Pod pod && BannedImages.Contains(pod.Spec.Containers[0].Image));

    private KubernetesException Refusal()
    {
        V1Status status = IsWebhookDown
            ? new() { Code = (int)HttpStatusCode.InternalServerError, Message = "failed calling webhook \"rules\"" }
            : new() { Code = (int)HttpStatusCode.UnprocessableEntity, Reason = StatusReason.Invalid, Message = Denial };
        return new KubernetesException(status, "memory");
    }
}
