using Kv.Kubernetes;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Clusters.Preparing;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Acting;

/// <summary>Step 5 of a pass. Has <see cref="ClusterExecutor"/> carry out the planned action, and then records the
/// result of the action, or remembers and reports its refusal.</summary>
internal sealed class ActionRunner(
    IKubernetesClient client, IMemberClient calls, StatusRecorder recorder, TimeProvider clock)
{
    private readonly ClusterExecutor _executor = new(client, calls);

    /// <summary>Carries out the action that a reconcile pass has planned, unless the action only waits or reports. If
    /// the API server refuses the action, the refusal is remembered for later passes and reported in the status. A
    /// refused volume expansion or rolling restart is only remembered, so that other work can go on. The failure of a
    /// call to a member is thrown to the caller.</summary>
    /// <param name="state">What the operator remembers about the cluster between passes.</param>
    /// <returns>The planned action, or the problem that is reported in its place because it was refused.</returns>
    public async Task<ClusterAction> RunAsync(PlannedPass pass, ReconcileState state, CancellationToken token)
    {
        ClusterAction action = pass.Step.Action;
        state.MayHaveOtherWork = false;
        try
        {
            if (!action.IsPassive)
                await ExecuteAsync(pass, state, token);
            state.ForgetRefusal(action);
            return action;
        }
        catch (MemberCallException exception)
        {
            // If the adoption of a running etcd cluster stalls, the status quotes this error as the cause.
            state.Adoption.Refusal = exception.Message;
            throw;
        }
        catch (KubernetesException exception) when (exception.IsRefusal && action is ClusterAction.GrowVolume grow)
        {
            // Later passes report the refused expansion, once the plan has nothing else to do.
            state.RefusedResize = (grow.Bytes, exception.Status.Message ?? "", clock.GetTimestamp());
            return action;
        }
        catch (KubernetesException exception) when (
            ApiRefusal.IsNotAllowed(exception) && action is ClusterAction.RestartPod { RollsTo.Length: > 0 } restart)
        {
            // Later passes report the refused restart, and run other actions until the rollout tries it again.
            string error = ApiRefusal.Describe(exception);
            state.RefusedRollout = new RefusedRollout(restart, error, pass.Observation.Observed.Now);
            return action;
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            var refusal = new RefusedAction(action, ApiRefusal.ToProblem(exception), pass.Observation.Observed.Now);
            if (!exception.IsOverQuota)
                refusal = refusal with { CuredByVersion = await FindCuringVersionAsync(pass, refusal, state, token) };

            ClusterRecord record = await RecordRefusedPodAsync(pass, state.View!, exception, token);
            return await ReportAsync(pass with { Record = record }, refusal, state, token);
        }
        catch (KubernetesException exception) when (ApiRefusal.IsWebhookDown(exception))
        {
            var refusal = new RefusedAction(action, ApiRefusal.ToProblem(exception), pass.Observation.Observed.Now);
            return await ReportAsync(pass, refusal, state, token);
        }
        catch (BlockedException exception)
        {
            var problem = new ClusterAction.Blocked(exception.BlockReason, exception.Message);
            var refusal = new RefusedAction(action, problem, pass.Observation.Observed.Now);
            return await ReportAsync(pass, refusal, state, token);
        }
    }

    /// <summary>Makes the requests of the planned action, notes the action in the trace, and then saves the KvCluster's
    /// status if the action's success has to be recorded there.</summary>
    private async Task ExecuteAsync(PlannedPass pass, ReconcileState state, CancellationToken token)
    {
        ClusterAction action = pass.Step.Action;
        await _executor.DoAsync(pass.Layout, pass.Observation, state, action, token);
        state.Adoption.Refusal = null;
        ReconcileSpan.AddEvent(EventReasons.Of(action), EventText.Of(action));

        // The status is saved if the action's success changes the record. It is also saved after the retry of an action
        // that the API server had refused, because the status is not saved before such a retry.
        ClusterRecord result = action.RecordResult(pass.Record, pass.Observation.Observed.Now);
        if (pass.RetriesRefusedAction || !ReferenceEquals(result, pass.Record))
        {
            RefusedAction[] remaining = [.. pass.Step.Refusals.Where(refusal => !refusal.IsRepeatedBy(action))];
            Step step = pass.Step with { Refusals = remaining, LaterProblem = null };
            await recorder.SaveAsync(pass with { Record = result, Step = step }, token);
        }
    }

    /// <summary>Returns the record to save after the API server has refused an action. The record changes only if the
    /// action was to create a member's pod, and the member has other pod settings, older or newer, that its next pod
    /// can try.</summary>
    private async Task<ClusterRecord> RecordRefusedPodAsync(
        PlannedPass pass, PlanContext context, KubernetesException refusal, CancellationToken token)
    {
        if (pass.Step.Action is not ClusterAction.CreatePod create)
            return pass.Record;
        if (!TemplateRules.HasOtherTemplate(context, create.Member))
            return pass.Record;

        // A ResourceQuota refuses pods for a moment after each deletion, so its refusal says nothing about the pod's
        // settings.
        bool wouldSpecCure = false;
        if (!refusal.IsOverQuota)
            wouldSpecCure = await _executor.AdmitsSpecAsync(pass.Layout, pass.Observation, create.Member, token);
        return TemplateRules.OnRefusal(context, create.Member, refusal.Status.Message ?? "", wouldSpecCure);
    }

    /// <summary>Returns the target version of an upgrade that waits for its snapshot, if the API server has refused a
    /// member's pod and would accept that pod with this version. Returns null in any other case.</summary>
    private async Task<string?> FindCuringVersionAsync(
        PlannedPass pass, RefusedAction refusal, ReconcileState state, CancellationToken token)
    {
        if (refusal.MemberOfPod is not { } member || UpgradeRules.AwaitingSnapshot(state.View!) is not { } upgrade)
            return null;

        // The trial pod differs a little from the member's pod. It proves something about the version only if the API
        // server refuses the same trial pod with the old version.
        if (await _executor.AdmitsSpecAsync(pass.Layout, pass.Observation, member, token))
            return null;
        bool isCured = await _executor.AdmitsSpecAsync(pass.Layout.AfterUpgrade(), pass.Observation, member, token);
        return isCured ? upgrade.To : null;
    }

    /// <summary>Remembers a refusal, and saves a status that names it in place of the action. If several actions are
    /// refused, the status is the same whichever of them this pass has tried.</summary>
    /// <returns>The problem of the refused action that comes first in the plan.</returns>
    private async Task<ClusterAction> ReportAsync(
        PlannedPass pass, RefusedAction refusal, ReconcileState state, CancellationToken token)
    {
        List<RefusedAction> refusals = [.. pass.Step.Refusals];
        int known = refusals.FindIndex(each => each.IsRepeatedBy(refusal.Action));
        bool wasDue = known >= 0 && refusal.At - refusals[known].At >= pass.Step.Desired.Times.BetweenRefusals;
        state.MayHaveOtherWork = known < 0 || wasDue;
        state.Refusals.Add(refusal);
        if (known < 0)
            refusals.Add(refusal);
        else
            refusals[known] = refusal;

        ClusterAction.Blocked problem = RefusalAdvice.Report(state.View!, refusals[0]);
        Step blocked = Step.ForProblem(pass.Step.Desired, problem) with
        {
            IsProtected = pass.Step.IsProtected,
            OtherProblem = pass.Step.OtherProblem,
            LaterProblem = pass.Step.LaterProblem,
            Refusals = refusals,
        };
        await recorder.SaveAndAnnounceAsync(pass with { Step = blocked }, state.Recording, token);
        return problem;
    }
}
