using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Objects;
using Kv.Operator.Observing;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Reconciling;

/// <summary>Tries the desired image and flags in a Job: while a rollout waits for its window, and before one that has
/// failed is repeated. kv-node reads all its flags before it answers --version, so each release judges its own. A check
/// that cannot run holds up nothing, because the rollout has its own way back.</summary>
public sealed class RolloutCheck
{
    private const int DeadlineSeconds = 300;

    private (string Template, DateTimeOffset? FailedAt) _passed;

    /// <returns>The observation with the check's result in its record.</returns>
    public async Task<ObservedCluster> AddAsync(
        IKubernetesClient client, ClusterLayout layout, PlanContext context, CancellationToken cancellationToken)
    {
        (ObservedCluster observed, string template) = (context.Observed, context.Desired.Template);
        FailedRollout? failed = context.Rollout.Failure;
        bool isDue = failed is null
            ? context.IsRolloutDeferred && context.Rollout.Proven is { } proven && proven.BuildsAs != template
            : context.Now >= context.Rollout.RetryAt;
        if (!isDue || context.Desired is not { IsPaused: false, IsDeleting: false, IsHibernated: false } ||
            (failed is null && _passed.Template == template))
        {
            return observed;
        }

        // The pass that saw the Job succeed may have saved nothing.
        (bool isOver, string? error) = _passed == (template, failed?.At)
            ? (true, null)
            : await RunAsync(client, JobOf(layout, template), context.Now, cancellationToken);
        if (!isOver)
            return observed with { AwaitsCheck = true };
        if (error is not null)
        {
            failed = (failed ?? new(template, "", error)) with { Error = error, At = context.Now, ShowsInCheck = true };
        }
        else
        {
            _passed = (template, failed?.At);
            failed = failed is { Attempts: 0 } ? null : failed;
        }

        return observed with { Record = observed.Record with { FailedRollout = failed } };
    }

    private static async Task<(bool IsOver, string? Error)> RunAsync(
        IKubernetesClient client, V1Job wanted, DateTimeOffset now, CancellationToken cancellationToken)
    {
        try
        {
            (string name, string space) = (wanted.Name(), wanted.Namespace());
            V1Job job = await client.GetAsync<V1Job>(name, space, cancellationToken) ??
                await client.CreateAsync(wanted, cancellationToken);
            V1Pod? pod = (await client.ListAsync<V1Pod>(space, $"{SnapshotNames.JobLabel}={name}", cancellationToken))
                .FirstOrDefault(each => each.DeletionTimestamp() is null);
            string? error = pod is not null && ObservedStateReader.Read(pod, name, "") is
            { Trouble: PodProblem.Crashing or PodProblem.ImageMissing } found
                ? found.ProblemText
                : null;
            bool isOver = error is not null ||
                pod?.Status.ContainerStatuses?.Any(
                    each => each is { Name: MemberPod.Container, State.Terminated: not null }) == true ||
                (now - ObservedStateReader.TimeOf(job.CreationTimestamp())).TotalSeconds >= DeadlineSeconds;
            if (isOver)
            {
                await client.DeleteAsync<V1Job>(
                    name, space, new V1DeleteOptions { PropagationPolicy = "Background" }, cancellationToken);
            }

            return (isOver, error);
        }
        catch (KubernetesException refused)
        {
            return (refused.IsRefusal, null);
        }
    }

    private static V1Job JobOf(ClusterLayout layout, string template)
    {
        V1PodSpec member = MemberPod.Build(layout, $"{layout.Name}-trial", PodStart.Resume, "", isServing: false).Spec;
        V1Job job = BackupJob.Build(
            layout, layout.Cluster, $"{layout.Name}-flags-{template[..8]}", member.ServiceAccountName);

        // Kubernetes removes a Job that a later change of the spec has left behind.
        (job.Spec.ActiveDeadlineSeconds, job.Spec.TtlSecondsAfterFinished) = (DeadlineSeconds, DeadlineSeconds);
        job.Spec.Template.Spec.ImagePullSecrets = member.ImagePullSecrets;
        (V1Container check, V1Container node) = (job.Spec.Template.Spec.Containers[0], member.Containers[0]);
        (check.Name, check.Image, check.ImagePullPolicy) = (node.Name, node.Image, node.ImagePullPolicy);
        (check.Args, check.Env) = ([.. node.Args, "--version"], node.Env);
        check.Resources = layout.Spec.Snapshots?.Resources ?? JobResources.DefaultsFor(layout.Spec.Resources)[0];
        return job;
    }
}
