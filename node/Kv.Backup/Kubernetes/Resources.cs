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

    private static readonly HashSet<string> Passive =
    [
        Claims, Services, "secrets", "configmaps", "serviceaccounts", "roles", "rolebindings", "limitranges",
        "resourcequotas", "networkpolicies",
    ];

    /// <summary>Whether objects of this resource start nothing, but workloads and operators need them.</summary>
    public static bool IsPassive(string resource) => Passive.Contains(resource);

    /// <summary>Whether Kubernetes creates this object as soon as it sees a namespace.</summary>
    public static bool IsInEveryNamespace(string resource, string name) =>
        (resource, name) is ("serviceaccounts", "default") or ("configmaps", "kube-root-ca.crt");

    /// <summary>Returns the name that kubectl accepts, which for a custom resource is the name of its CRD.</summary>
    public static string TitleOf(string resource) => resource switch
    {
        Services => "services",
        Endpoints => "endpoints",
        Definitions => "customresourcedefinitions",
        "controllers" => "replicationcontrollers",
        _ => string.Join('.', resource.Split('/').Reverse()),
    };
}
