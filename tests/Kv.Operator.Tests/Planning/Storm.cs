using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Planning;

/// <summary>Injects random survivable failures. Data is destroyed only if a quorum of other members still has it.
/// </summary>
public sealed class Storm(SimulatedCluster world, Random random)
{
    public static readonly ObservedAlarm Undecided = new(MemberId: 0, AlarmKind.Corrupt);

    private int _templates;

    public void Strike()
    {
        if (random.Next(3) == 0)
            world.Alarms.Remove(Undecided); // a person has decided
        switch (random.Next(13))
        {
            case 0:
                world.Desired = world.Desired with { Replicas = random.Next(1, 6) };
                break;
            case 1:
                world.Desired = world.Desired with { Template = $"t{++_templates}" };
                break;
            case 2:
                world.Desired = world.Desired with { Template = $"t{++_templates}" };
                world.BadTemplates.Add(world.Desired.Template);
                break;
            case 3:
                world.Desired = world.Desired with { VolumeBytes = world.Desired.VolumeBytes + 1 };
                break;
            case 4:
                world.Desired = world.Desired with { IsPaused = random.Next(2) == 0 };
                break;
            case 5:
                OnPod(pod => world.Crash(pod, "killed"));
                break;
            case 6:
                OnPod(world.Stop);
                break;
            case 7:
                OnPod(pod => world.Silence(pod.Member, TimeSpan.FromSeconds(random.Next(1, 400))));
                break;
            default:
                Damage(random.Next(7));
                break;
        }
    }

    /// <summary>Clears the conditions that would keep the cluster from converging.</summary>
    public void End()
    {
        world.EndSilence();
        world.Alarms.Remove(Undecided);
        world.Desired = world.Desired with { IsPaused = false, Template = $"t{++_templates}" };
    }

    private void OnPod(Action<SimulatedPod> strike)
    {
        SimulatedPod[] pods = [.. world.Pods.Values.Where(pod => !pod.IsTerminating)];
        if (pods.Length > 0)
            strike(pods[random.Next(pods.Length)]);
    }

    private void Damage(int kind)
    {
        MemberEntry[] voters = [.. world.Config.Where(entry => !entry.IsLearner && world.CanLoseDataOf(entry.Member))];
        if (voters.Length == 0)
            return;

        MemberEntry victim = voters[random.Next(voters.Length)];
        SimulatedVolume? volume = world.Volumes.GetValueOrDefault(victim.Member);
        SimulatedPod? pod = world.Pods.GetValueOrDefault(victim.Member);
        switch (kind)
        {
            case 0 when volume is not null:
                volume.IsTerminating = true;
                break;
            case 1 when volume?.Store is not null && pod is not null:
                volume.Store.IsBroken = true;
                world.Crash(pod, "broken data");
                break;
            case 2 when volume is not null && pod is not null:
                volume.Store = null;
                world.Stop(pod);
                break;
            case 3 when volume?.Store is not null && world.IsUp(victim.Member):
                // The data counts as lost from now on, although the member still runs.
                volume.Store.IsBroken = true;
                volume.Store.IsOutvoted = world.Record.Find(victim.Member)?.Phase == MemberPhase.Ready;
                world.Alarms.Add(new ObservedAlarm(victim.Id, AlarmKind.Corrupt));
                break;
            case 4 when volume?.Store is not null:
                volume.Store.Bytes = 10_000;
                world.Alarms.Add(new ObservedAlarm(victim.Id, AlarmKind.NoSpace));
                break;
            case 5 when !world.Alarms.Contains(Undecided):
                world.Alarms.Add(Undecided);
                break;
            case 6:
                // The member finds its own damage, and does not answer while it repairs itself.
                world.Silence(victim.Member, TimeSpan.FromSeconds(random.Next(1, 200)));
                break;
        }
    }
}
