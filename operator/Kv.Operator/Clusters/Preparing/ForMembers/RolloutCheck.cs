using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Tries the desired image and flags in a Job, without stopping a member. The check runs while a rollout waits
/// for its window, and before a rollout that has failed is repeated. The Job runs kv-node with the members' flags and
/// --version. kv-node validates all its flags before it prints its version, so each release checks its own flags.
/// </summary>
public sealed class RolloutCheck
{
    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(5);

    /// <summary>The last Job that found no error in the image and flags: the hash of the pod template that it tried,
    /// and the time of the failed rollout that it followed, if any. It is remembered because the pass that saw the Job
    /// end may not have saved the status.</summary>
    private (string Template, DateTimeOffset? FailedAt) _lastCleared;

    private enum Outcome
    {
        /// <summary>The Job has not finished yet.</summary>
        Running,

        /// <summary>kv-node has accepted the flags.</summary>
        Passed,

        /// <summary>The image cannot be pulled, or kv-node has exited with an error.</summary>
        Failed,

        /// <summary>The Job was refused, took too long, or ended without showing whether the settings work.</summary>
        Inconclusive,
    }

    /// <summary>Starts the Job that tries the desired image and flags without stopping a member, or reads that Job's
    /// result, if such a check is due.</summary>
    /// <returns>The observed state, in which the record's failed rollout reflects the result of the check.</returns>
    public async Task<ObservedCluster> AdvanceAsync(
        IKubernetesClient client,
        TimeProvider clock,
        ClusterLayout layout,
        PlanContext context,
        CancellationToken cancellationToken)
    {
        ObservedCluster observed = context.Observed;
        if (!IsDue(context))
            return observed;

        // A check that has already passed for this template and this failure is not run again.
        string template = context.Desired.Template;
        Result result = _lastCleared == (template, context.Rollout.Failure?.At)
            ? new Result(Outcome.Passed)
            : await RunAsync(client, clock, layout, template, cancellationToken);
        if (result.Outcome == Outcome.Running)
            return observed with { AwaitsCheck = true };

        FailedRollout? earlier = EarlierFailure(context);
        FailedRollout? failure = result.Outcome switch
        {
            Outcome.Failed => RecordError(context, earlier, result.Error),

            // If an earlier failure is of a kind that the Job can detect, a Job without a clear result does not end
            // that failure. Such a Job also records no new failure, because a rollout that fails on a member is taken
            // back anyway.
            Outcome.Inconclusive when earlier is { ShowsInCheck: true } => RecordError(context, earlier, earlier.Error),
            _ => Clear(template, earlier),
        };
        return observed with { Record = observed.Record with { FailedRollout = failure } };
    }

    /// <summary>Whether a Job should try the desired image and flags now. That is the case when a failed rollout is due
    /// for another attempt, and while new settings wait for one of spec.rolloutWindows.</summary>
    private bool IsDue(PlanContext context)
    {
        DesiredCluster desired = context.Desired;
        if (desired.IsPaused || desired.IsDeleting || desired.IsHibernated)
            return false;
        if (context.Rollout.Failure is not null)
            return context.Now >= context.Rollout.RetryAt;

        // Without a failure, a new template is checked once, while its rollout waits for the next window.
        if (!context.IsRolloutDeferred || _lastCleared.Template == desired.Template)
            return false;

        // Proven is the newest set of settings with which a member has worked. No check is needed if those settings
        // build the same pod as the desired ones.
        return context.Rollout.Proven is { } proven && proven.BuildsAs != desired.Template;
    }

    /// <summary>Returns the failure that the status stores for the desired pod settings; null if there is none. If the
    /// member on which those settings failed has been removed since, its attempts no longer count, because the problem
    /// may have been that member's own.</summary>
    private static FailedRollout? EarlierFailure(PlanContext context)
    {
        FailedRollout? failure = context.Rollout.Failure;
        return context.Rollout.IsMemberGone ? failure! with { Member = "", Attempts = 0 } : failure;
    }

    /// <summary>Returns the failed rollout to save in the status after the Job that tries the image and flags has not
    /// passed. The result notes that such a Job can show the error (ShowsInCheck), so no member must be stopped to find
    /// out whether the error persists.</summary>
    private static FailedRollout RecordError(PlanContext context, FailedRollout? earlier, string error)
    {
        FailedRollout failure = earlier ?? new FailedRollout(context.Desired.Template, Member: "", error);
        return failure with { Error = error, At = context.Now, ShowsInCheck = true };
    }

    /// <summary>Notes that the Job has found no error in this pod template, and returns the earlier failure if that
    /// remains; otherwise null. A failure that only a Job has seen is over. A failure on a member stays in the record
    /// until a member has tried the template again.</summary>
    private FailedRollout? Clear(string template, FailedRollout? earlier)
    {
        _lastCleared = (template, earlier?.At);
        bool hasFailedOnMember = earlier is { Attempts: not 0 };
        return hasFailedOnMember ? earlier : null;
    }

    /// <summary>Starts the Job that tries the desired image and flags, if it does not exist. Otherwise reads the Job's
    /// result, and deletes the Job once the check is over.</summary>
    /// <param name="template">The hash of a member's desired pod, which becomes part of the Job's name.</param>
    private static async Task<Result> RunAsync(
        IKubernetesClient client, TimeProvider clock, ClusterLayout layout, string template, CancellationToken token)
    {
        V1Job wanted = JobOf(layout, template);
        try
        {
            V1Job? job = await client.GetAsync<V1Job>(wanted.Name(), wanted.Namespace(), token);
            if (job is null)
            {
                await new JobRunner(client, clock).StartAsync(wanted, layout, token);
                return new Result(Outcome.Running);
            }

            IList<V1Pod> pods =
                await client.ListAsync<V1Pod>(wanted.Namespace(), $"{ToolJob.Label}={wanted.Name()}", token);
            V1Pod? pod = pods.Where(each => each.IsOwnedBy(job) && each.DeletionTimestamp() is null)
                .FirstOrDefault(each => JobResult.EvictionOf(each) is null);
            Result result = pod is null ? new Result(Outcome.Running) : ResultOf(pod);
            if (result.Outcome == Outcome.Running && IsLate(job, pod, clock.GetUtcNow()))
                result = new Result(Outcome.Inconclusive);
            if (result.Outcome != Outcome.Running)
                await client.DeleteAsync(job, "Background", token);
            return result;
        }
        catch (KubernetesException exception)
        {
            return new Result(exception.IsRefusal ? Outcome.Inconclusive : Outcome.Running);
        }
    }

    /// <summary>Whether the Job that tries the image and flags has taken too long, either to start its container or to
    /// run it.</summary>
    /// <param name="pod">The Job's pod; null if it has none.</param>
    private static bool IsLate(V1Job job, V1Pod? pod, DateTimeOffset now)
    {
        if (pod is not null && StateOf(pod)?.Running is { } running)
            return JobDeadline.FindOverrun(job, running.StartedAt, now) is not null;
        return now - ObservedStateReader.TimeOf(job.CreationTimestamp()) >= JobDeadline.ShortStartMax;
    }

    private static V1ContainerState? StateOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == MemberPod.Container)?.State;

    /// <summary>Reads from the pod of the Job that tries a new image and flags whether they work. A crash, or a
    /// container that cannot be pulled or created, is a failure, and exit code 0 is a pass.</summary>
    private static Result ResultOf(V1Pod pod)
    {
        ObservedPod observed = ObservedStateReader.Read(pod, pod.Name(), clusterUid: "");
        if (observed.Problem is PodProblem.Crashing or PodProblem.ImageMissing)
            return new Result(Outcome.Failed, observed.ProblemText);

        return StateOf(pod)?.Terminated switch
        {
            null => new Result(Outcome.Running),
            { ExitCode: 0 } => new Result(Outcome.Passed),
            _ => new Result(Outcome.Inconclusive),
        };
    }

    /// <summary>Builds the Job that tries the desired image and flags without stopping a member. The Job runs kv-node
    /// with a member's flags and --version, so kv-node validates the flags and exits without needing any
    /// data.</summary>
    /// <param name="template">The hash of a member's desired pod, which becomes part of the Job's name.</param>
    internal static V1Job JobOf(ClusterLayout layout, string template)
    {
        V1PodSpec member = MemberPod.Build(layout, $"{layout.Name}-trial", PodStart.Resume, "", isServing: false).Spec;
        V1Job job = ToolJob.Build(
            layout, layout.Cluster, $"{layout.Name}-flags-{template[..8]}", member.ServiceAccountName);

        // If the spec changes again, no pass asks for this Job any more. The deadline and the time to live make
        // Kubernetes remove the Job in that case.
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        job.Spec.TtlSecondsAfterFinished = (int)RunMax.TotalSeconds;
        job.Spec.Template.Spec.ImagePullSecrets = member.ImagePullSecrets;

        V1Container check = job.Spec.Template.Spec.Containers[0];
        V1Container node = member.Containers[0];
        check.Name = node.Name;
        check.Image = node.Image;
        check.ImagePullPolicy = node.ImagePullPolicy;
        check.Args = [.. node.Args, "--version"];
        check.Env = node.Env;
        return job;
    }

    /// <param name="Error">The problem of the Job's pod if the check has failed; otherwise empty.</param>
    private sealed record Result(Outcome Outcome, string Error = "");
}
