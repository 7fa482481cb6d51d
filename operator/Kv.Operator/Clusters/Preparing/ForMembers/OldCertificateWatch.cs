using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Observing.Trends;
using Kv.Operator.Members;
using Kv.Operator.Problems;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Finds out whether the last step of a CA rotation would cut clients off. It asks the members who uses
/// certificates from the old CA, and lets them make those clients reconnect, because a client such as etcd's Go client
/// reads its new certificate only for a new connection.</summary>
public sealed class OldCertificateWatch
{
    /// <summary>How long clients get to take up their new certificates by themselves, before a person is asked to.
    /// </summary>
    private static readonly TimeSpan ReloadMax = TimeSpan.FromMinutes(15);

    /// <summary>The longest time between two reconnections of a client that keeps its old certificate.</summary>
    private static readonly TimeSpan BetweenDrainsMax = TimeSpan.FromHours(1);

    private readonly ClientNames _names = new();

    /// <summary>Names the wait if the last check has shown that the old CA is unused; otherwise null.</summary>
    public string? EndedWait { get; private set; }

    /// <summary>Asks the members for the old CA's clients if a rotation waits for them.</summary>
    /// <returns>The observation, with those clients and with any reason why the list may be incomplete.</returns>
    internal async Task<Observation> CheckAsync(
        IKubernetesClient client,
        IMemberClient members,
        ClusterLayout layout,
        RotationWait? awaited,
        Observation observation,
        CancellationToken token)
    {
        EndedWait = null;
        if (awaited is RotationWait.ForRestarts)
            return observation.With([AsProblem(awaited)]);
        if (awaited is not RotationWait.ForOldCertificates wait)
            return observation;

        ObservedCluster observed = observation.Observed;
        IReadOnlyList<string> users;
        string obstacle;
        if (observed.Record.Hibernation is { ExplainsSilence: true })
        {
            // The clients that were listed before the members stopped will return when the cluster wakes.
            users = [.. layout.Cluster.Status?.Tls?.Clients ?? []];
            bool hasNoClients = observed.Record.Hibernation.Step == HibernationStep.Asleep && users.Count == 0;
            obstacle = hasNoClients ? "" : "The members cannot list their clients until they are awake.";
        }
        else
        {
            TimeSpan olderThan = layout.Cluster.Spec.Paused == true ? TimeSpan.Zero : DrainAge(wait, observed.Now);

            // A pod counts even if the record lacks its member, because the status may have been lost. A member that is
            // still joining has no clients.
            IEnumerable<string> names = observed.Record.Members.Select(member => member.Name)
                .Union(observed.Pods.Where(pod => pod.IsOurs).Select(pod => pod.Member))
                .Where(name => observed.Record.Find(name)?.Phase != MemberPhase.Joining);
            Answer[] answers = await Task.WhenAll(
                names.Select(name => AskAsync(members, observation, name, wait, olderThan, token)));
            IReadOnlyList<PortUser> recent = await _names.ReadAsync(
                client, layout.Namespace, answers.SelectMany(each => each.Users), wait.Period, token);
            users = [.. recent.Select(user => user.Name)];
            obstacle = answers.Select(each => each.Obstacle).FirstOrDefault(text => text.Length > 0) ?? "";
        }

        EndedWait = users.Count == 0 && obstacle.Length == 0 ? wait.Override : null;

        wait = wait with { Obstacle = obstacle };
        if (EndedWait is null && observed.Now - wait.Since > wait.Period + ReloadMax)
            observation = observation.With([AsProblem(wait)]);
        return observation with { AuthorityRotation = wait.Describe(), OldCertificateUsers = users };
    }

    private static Assessment AsProblem(RotationWait wait) =>
        Assessment.Problem(ObservedKinds.RotationWaiting.Reason, $"{wait.Describe()}.");

    /// <summary>Returns the age from which the members close a connection with an old certificate, or zero while the
    /// kubelets may still be updating the clients' files. The age is half of the time that the step has taken, so a
    /// client that keeps returning with its old certificate is disturbed less and less often.</summary>
    private static TimeSpan DrainAge(RotationWait.ForOldCertificates wait, DateTimeOffset now)
    {
        TimeSpan waited = now - wait.Since;
        if (waited < wait.Period / 2)
            return TimeSpan.Zero;
        return waited / 2 < BetweenDrainsMax ? waited / 2 : BetweenDrainsMax;
    }

    private static async Task<Answer> AskAsync(
        IMemberClient members,
        Observation observation,
        string name,
        RotationWait.ForOldCertificates wait,
        TimeSpan olderThan,
        CancellationToken token)
    {
        var silent = new Answer([], $"{name} has not listed its clients.");
        bool responds = observation.Observed.Answers.Any(answer => answer.Member == name);
        if (!responds || observation.EndpointOf(name) is not { } endpoint)
            return silent;
        try
        {
            return await members.DrainClientsAsync(endpoint, wait.Authorities, olderThan, token) switch
            {
                null => new Answer([], $"{name} cannot list its clients until you upgrade it to 11.0.0 or later."),
                var listed when listed.Recorded < wait.Period =>
                    new Answer(listed.Users, $"{name} has not been running for that long."),
                var listed => new Answer(listed.Users, ""),
            };
        }
        catch (MemberCallException exception) when (exception.IsDenied)
        {
            return new Answer([], $"{name} lists its clients only if the operator's user has the role root.");
        }
        catch (MemberCallException)
        {
            return silent;
        }
    }

    /// <param name="Obstacle">Why the member's list may be incomplete; empty if it is complete.</param>
    private sealed record Answer(IReadOnlyList<PortUser> Users, string Obstacle);
}
