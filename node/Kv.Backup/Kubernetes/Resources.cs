namespace Kv.Backup;

/// <summary>The resources that an undo treats specially, as they are named in keys.</summary>
internal static class Resources
{
    public const string Namespaces = "namespaces";
    public const string Definitions = "apiextensions.k8s.io/customresourcedefinitions";
    public const string Services = "services/specs";
    public const string Endpoints = "services/endpoints";
    public const string Claims = "persistentvolumeclaims";
    public const string Volumes = "persistentvolumes";
    public const string Snapshots = "snapshot.storage.k8s.io/volumesnapshots";
    public const string SnapshotContents = "snapshot.storage.k8s.io/volumesnapshotcontents";
    public const string StatefulSets = "statefulsets";
    public const string CronJobs = "cronjobs";
    public const string ApiServices = "apiregistration.k8s.io/apiservices";
    public const string Nodes = "minions";

    private static readonly HashSet<string> Passive =
    [
        Claims, Services, "secrets", "configmaps", "serviceaccounts", "roles", "rolebindings", "limitranges",
        "resourcequotas", "networkpolicies", Volumes,
    ];

    private static readonly HashSet<string> Observed =
    [
        "events", "leases", "masterleases", "peerserverleases", Nodes, "csinodes", "csistoragecapacities",
        "volumeattachments", "resourceslices", "ranges", "ipaddresses",
    ];

    private static readonly HashSet<string> WithStatus =
    [
        Namespaces, Claims, Volumes, Services, StatefulSets, "deployments", "replicasets", "daemonsets", "controllers",
        "jobs", CronJobs, "pods", "ingress", "horizontalpodautoscalers", "poddisruptionbudgets", "resourcequotas",
        "flowschemas", "prioritylevelconfigurations", ApiServices, Nodes, Definitions,
    ];

    /// <summary>The resources whose objects stand for stored data, which their deletion can delete too.</summary>
    public static IReadOnlyList<string> Storage { get; } = [Claims, Volumes, Snapshots, SnapshotContents];

    /// <summary>Whether objects of this resource report on machines and processes, which an undo cannot take back.
    /// </summary>
    public static bool IsObserved(string resource) => Observed.Contains(resource);

    /// <summary>Whether the objects of a built-in resource consist of metadata, a spec and a status.</summary>
    public static bool HasStatus(string resource) => WithStatus.Contains(resource);

    /// <summary>Whether objects of this resource start nothing, but workloads and operators need them.</summary>
    public static bool IsPassive(string resource) => Passive.Contains(resource);

    /// <summary>Whether Kubernetes creates this object as soon as it sees a namespace.</summary>
    public static bool IsInEveryNamespace(string resource, string name) =>
        (resource, name) is ("serviceaccounts", "default") or ("configmaps", "kube-root-ca.crt");

    /// <summary>Returns the name that the CRD of a resource has, if the resource is a custom one.</summary>
    public static ObjectName DefinitionOf(string resource) => new(Definitions, Namespace: null, TitleOf(resource));

    /// <summary>Returns the name that kubectl accepts, which for a custom resource is the name of its CRD.</summary>
    public static string TitleOf(string resource) => resource switch
    {
        Services => "services",
        Endpoints => "endpoints",
        Definitions => "customresourcedefinitions",
        Nodes => "nodes",
        "controllers" => "replicationcontrollers",
        _ => string.Join('.', resource.Split('/').Reverse()),
    };
}
