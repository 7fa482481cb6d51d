using k8s.Models;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Nodes in three zones that can be switched off and drained, with a scheduler that obeys the required spread
/// rules, and volumes that stay in the zone or on the node of their first pod.</summary>
public sealed class SimulatedNodes
{
    public const string Host = "kubernetes.io/hostname";
    public const string Zone = "topology.kubernetes.io/zone";
    private const long MemoryBytes = 64L << 30;

    private readonly Harness _world;
    private readonly string _volumeKey;
    private readonly Dictionary<string, int> _booting = [];

    /// <param name="volumeKey">The label to which a volume is tied.</param>
    public SimulatedNodes(Harness world, int count, string volumeKey)
    {
        (_world, _volumeKey, world.Kubelet.Nodes) = (world, volumeKey, this);
        for (int number = 0; number < count; number++)
            Add();
    }

    public IEnumerable<string> Names => Api.All<V1Node>().Select(node => node.Name());

    private MemoryApi Api => _world.Api;

    private DateTime Now => _world.Clock.GetUtcNow().UtcDateTime;

    public void Add()
    {
        int number = Names.Count();
        var labels = new Dictionary<string, string> { [Host] = $"node-{number}", [Zone] = $"zone-{number % 3}" };
        Api.Add(new V1Node { Metadata = new() { Name = labels[Host], Labels = labels } });
    }

    public string? Of(string member) => Api.All<V1Pod>().SingleOrDefault(pod => pod.Name() == member)?.Spec.NodeName;

    public bool IsOff(string? node) => node is not null && Find(node).Status.Conditions is not null;

    public bool IsUsable(string node) => !IsOff(node) && Find(node).Spec.Unschedulable != true;

    /// <summary>For a moment after a reboot, the kubelet reports containers that have exited with an error.</summary>
    public bool IsBooting(string? node) => _booting.GetValueOrDefault(node ?? "") > 0;

    public void SwitchOff(string name)
    {
        Change(name, node =>
            node.Status.Conditions ??= [new() { Type = "Ready", Status = "Unknown", LastTransitionTime = Now }]);
        foreach (V1Pod pod in PodsOn(name))
            Api.Change<V1Pod>(pod.Name(), changed => changed.Status.Conditions = []);
    }

    /// <summary>Switches a node on, and uncordons it.</summary>
    public void Restore(string name)
    {
        _booting[name] = IsOff(name) ? 3 : 0;
        Change(name, node => (node.Status.Conditions, node.Spec.Unschedulable) = (null, null));
    }

    public void Cordon(string name) => Change(name, node => node.Spec.Unschedulable = true);

    public void Evict(string name)
    {
        foreach (V1Pod pod in PodsOn(name))
            Api.MarkDeleted<V1Pod>(pod.Name());
    }

    public void Tick()
    {
        foreach (V1Node node in Api.All<V1Node>())
        {
            _booting[node.Name()] = _booting.GetValueOrDefault(node.Name()) - 1;
            if (Now - node.Status.Conditions?[0].LastTransitionTime >= TimeSpan.FromMinutes(5))
                Evict(node.Name());
        }
    }

    /// <returns>Whether the pod has a node now.</returns>
    public bool Schedule(V1Pod pod)
    {
        if (pod.Spec.NodeName is not null || _world.ClaimOf(pod.Name()) is not { } claim)
            return true;
        V1Node? chosen = Api.All<V1Node>().Where(node => Fits(pod, claim, node) && IsSpread(pod, node))
            .MinBy(node => PodsOn(node.Name()).Count());
        if (chosen is not null && claim.Spec.VolumeName is null)
            Bind(claim, chosen.GetLabel(_volumeKey));
        Api.Change<V1Pod>(pod.Name(), changed =>
        {
            changed.Spec.NodeName = chosen?.Name();
            changed.Status.Conditions = chosen is null
                ? [new() { Type = "PodScheduled", Status = "False", LastTransitionTime = pod.CreationTimestamp() }]
                : [];
        });
        return chosen is not null;
    }

    private bool Fits(V1Pod pod, V1PersistentVolumeClaim claim, V1Node node)
    {
        bool Admits(V1NodeSelector? selector) => selector?.NodeSelectorTerms is not [{ } term] ||
            (term.MatchFields ?? []).Concat(term.MatchExpressions ?? []).All(rule =>
                rule.Values.Contains(node.GetLabel(rule.Key) ?? node.Name()) == (rule.OperatorProperty == "In"));
        V1PersistentVolume? volume =
            Api.All<V1PersistentVolume>().SingleOrDefault(each => each.Name() == claim.Spec.VolumeName);
        return IsUsable(node.Name()) && pod.Spec.NodeSelector?.All(node.Labels().Contains) != false &&
            !(pod.Spec.Containers[0].Resources?.Requests?["memory"].ToInt64() > MemoryBytes) &&
            Admits(volume?.Spec.NodeAffinity.Required) &&
            Admits(pod.Spec.Affinity?.NodeAffinity?.RequiredDuringSchedulingIgnoredDuringExecution);
    }

    private bool IsSpread(V1Pod pod, V1Node node)
    {
        static bool Repels(V1Pod one, V1Pod other) =>
            one.Spec.Affinity?.PodAntiAffinity?.RequiredDuringSchedulingIgnoredDuringExecution is [{ } rule] &&
            Selects(rule.LabelSelector, other);
        if (PodsOn(node.Name()).Any(other => Repels(pod, other) || Repels(other, pod)))
            return false;
        if (pod.Spec.TopologySpreadConstraints is not [{ WhenUnsatisfiable: "DoNotSchedule" } zones])
            return true;
        int CountNear(V1Node one) => Api.All<V1Node>().Where(each => each.GetLabel(Zone) == one.GetLabel(Zone))
            .SelectMany(each => PodsOn(each.Name()))
            .Count(other => other.DeletionTimestamp() is null && Selects(zones.LabelSelector, other));
        return CountNear(node) == Api.All<V1Node>().Min(CountNear);
    }

    /// <summary>The operator's expressions are all NotIn.</summary>
    private static bool Selects(V1LabelSelector selector, V1Pod pod) => selector.MatchLabels.All(pod.Labels().Contains)
        && selector.MatchExpressions?.Any(rule => rule.Values.Contains(pod.GetLabel(rule.Key))) != true;

    private void Bind(V1PersistentVolumeClaim claim, string place)
    {
        V1NodeSelectorRequirement tie = new() { Key = _volumeKey, OperatorProperty = "In", Values = [place] };
        var reach = new V1NodeSelector { NodeSelectorTerms = [new() { MatchExpressions = [tie] }] };
        Api.Add(new V1PersistentVolume
        {
            Metadata = new() { Name = claim.Uid() },
            Spec = new() { NodeAffinity = new() { Required = reach } },
        });
        Api.Change<V1PersistentVolumeClaim>(claim.Name(), changed => changed.Spec.VolumeName = claim.Uid());
    }

    private IEnumerable<V1Pod> PodsOn(string node) =>
        Api.All<V1Pod>().Where(pod => pod.Spec.NodeName == node && pod.Status.Phase != "Succeeded");

    private V1Node Find(string name) => Api.All<V1Node>().Single(node => node.Name() == name);

    private void Change(string name, Action<V1Node> change)
    {
        V1Node node = Api.CopyOf(Find(name));
        change(node);
        Api.Add(node);
    }
}
