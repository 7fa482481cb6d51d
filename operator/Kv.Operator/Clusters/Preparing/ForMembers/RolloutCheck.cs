using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Tries the desired image and flags in a Job: while a rollout waits for its window, and before one that has
/// failed is repeated. kv-node reads all its flags before it answers --version, so each release judges its own. A check
/// that cannot run begins no failure, because the rollout has its own way back, and ends none.</summary>
public sealed class RolloutCheck
{
    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(5);

    private (string Template, DateTimeOffset? FailedAt) _passed;

    /// <returns>The observation with the check's result in its record.</returns>
    public async Task<ObservedCluster> AddAsync(
        IKubernetesClient client,
        TimeProvider clock,
        ClusterLayout layout,
        PlanContext context,
        CancellationToken cancellationToken)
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
        Result? result = _passed == (template, failed?.At)
            ? new Result(HasPassed: true)
            : await RunAsync(client, clock, layout, template, cancellationToken);
        if (result is null)
            return observed with { AwaitsCheck = true };
        if (context.Rollout.IsMemberGone)
            failed = failed! with { Member = "", Attempts = 0 };
        string? error = result.Error ?? (!result.HasPassed && failed is { ShowsInCheck: true } ? failed.Error : null);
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

    /// <returns>Null while the check runs.</returns>
    private static async Task<Result?> RunAsync(
        IKubernetesClient client, TimeProvider clock, ClusterLayout layout, string template, CancellationToken token)
    {
        V1Job wanted = JobOf(layout, template);
        (string name, string space) = (wanted.Name(), wanted.Namespace());
        try
        {
            if (await client.GetAsync<V1Job>(name, space, token) is not { } job)
            {
                await new JobRunner(client, clock).StartAsync(wanted, layout, token);
                return null;
            }

            V1Pod? current = (await client.ListAsync<V1Pod>(space, $"{ToolJob.Label}={name}", token))
                .Where(pod => pod.IsOwnedBy(job) && pod.DeletionTimestamp() is null)
                .FirstOrDefault(pod => JobResult.EvictionOf(pod) is null);
            Result? result = current is null ? null : ResultOf(current);
            if (IsLate(job, current, clock.GetUtcNow()))
                result ??= new Result(HasPassed: false);
            if (result is not null)
                await client.DeleteAsync(job, "Background", token);
            return result;
        }
        catch (KubernetesException exception)
        {
            return exception.IsRefusal ? new Result(HasPassed: false) : null;
        }
    }

    private static bool IsLate(V1Job job, V1Pod? pod, DateTimeOffset now)
    {
        if (pod is not null && StateOf(pod)?.Running is { } running)
            return JobDeadline.FindOverrun(job, running.StartedAt, now) is not null;
        return now - ObservedStateReader.TimeOf(job.CreationTimestamp()) >= JobDeadline.ShortStartMax;
    }

    private static V1ContainerState? StateOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == MemberPod.Container)?.State;

    private static Result? ResultOf(V1Pod pod)
    {
        ObservedPod found = ObservedStateReader.Read(pod, pod.Name(), "");
        if (found.Problem is PodProblem.Crashing or PodProblem.ImageMissing)
            return new Result(HasPassed: false, found.ProblemText);
        return StateOf(pod)?.Terminated is { } ended ? new Result(ended.ExitCode == 0) : null;
    }

    internal static V1Job JobOf(ClusterLayout layout, string template)
    {
        V1PodSpec member = MemberPod.Build(layout, $"{layout.Name}-trial", PodStart.Resume, "", isServing: false).Spec;
        V1Job job = ToolJob.Build(
            layout, layout.Cluster, $"{layout.Name}-flags-{template[..8]}", member.ServiceAccountName);

        // Kubernetes removes a Job that a later change of the spec has left behind.
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        job.Spec.TtlSecondsAfterFinished = (int)RunMax.TotalSeconds;
        job.Spec.Template.Spec.ImagePullSecrets = member.ImagePullSecrets;
        (V1Container check, V1Container node) = (job.Spec.Template.Spec.Containers[0], member.Containers[0]);
        (check.Name, check.Image, check.ImagePullPolicy) = (node.Name, node.Image, node.ImagePullPolicy);
        (check.Args, check.Env) = ([.. node.Args, "--version"], node.Env);
        return job;
    }

    /// <param name="Error">Null also if the check could not run.</param>
    private sealed record Result(bool HasPassed, string? Error = null);
}
