using System.Text;
using Kv.Store;

namespace Kv.Server.Usage;

/// <summary>Decides which prefixes may be shown without a login: those of quotas, and Kubernetes' resource types.
/// Other programs use /registry/ too, so a type must be built in, or have its definition in the store.</summary>
internal sealed class PublicPrefixes(UsageReader usage, PrefixQuotas quotas)
{
    private const string Definitions = "apiextensions.k8s.io/customresourcedefinitions/";

    // The names under which the API server stores its own types.
    private static readonly HashSet<string> BuiltIn =
    [
        Definitions, "apiregistration.k8s.io/apiservices/", "certificatesigningrequests/", "clusterrolebindings/",
        "clusterroles/", "clustertrustbundles/", "configmaps/", "controllerrevisions/", "controllers/", "cronjobs/",
        "csidrivers/", "csinodes/", "csistoragecapacities/", "daemonsets/", "deployments/", "deviceclasses/",
        "endpointslices/", "events/", "flowschemas/", "horizontalpodautoscalers/", "ingress/", "ingressclasses/",
        "ipaddresses/", "jobs/", "leasecandidates/", "leases/", "limitranges/", "masterleases/", "minions/",
        "mutatingadmissionpolicies/", "mutatingadmissionpolicybindings/", "mutatingwebhookconfigurations/",
        "namespaces/", "networkpolicies/", "persistentvolumeclaims/", "persistentvolumes/", "poddisruptionbudgets/",
        "pods/", "podtemplates/", "priorityclasses/", "prioritylevelconfigurations/", "ranges/", "replicasets/",
        "resourceclaims/", "resourceclaimtemplates/", "resourcequotas/", "resourceslices/", "rolebindings/", "roles/",
        "runtimeclasses/", "secrets/", "serviceaccounts/", "servicecidrs/", "services/", "statefulsets/",
        "storageclasses/", "validatingadmissionpolicies/", "validatingadmissionpolicybindings/",
        "validatingwebhookconfigurations/", "volumeattachments/", "volumeattributesclasses/",
    ];

    /// <summary>Cuts a prefix after its last public level. The result is empty if it has none.</summary>
    public ReadOnlySpan<byte> Cut(ReadOnlySpan<byte> prefix, PrefixRule rule)
    {
        string text = Encoding.Latin1.GetString(prefix);
        string tenant = text[..quotas.PrefixLengthOf(prefix)];
        string[] roots = ["/registry/", "/kubernetes.io/", tenant, $"{tenant}registry/"];
        Span<int> lengths = stackalloc int[PrefixRule.LevelsMax];
        for (int level = rule.Split(prefix, lengths, out _) - 1; level >= 0; level--)
        {
            string start = text[..lengths[level]];
            if (roots.Any(root => root.Length > 0 && IsRootOrType(root, start)))
                return prefix[..start.Length];
        }

        return [];
    }

    private bool IsRootOrType(string root, string prefix)
    {
        if (!prefix.StartsWith(root, StringComparison.Ordinal))
            return false;
        string type = prefix[root.Length..];
        return type is "" || BuiltIn.Contains(type)
            || (type.Split('/') is [var group, var plural, ""]
                && usage.OfKey(Encoding.Latin1.GetBytes($"{root}{Definitions}{plural}.{group}")).Keys > 0);
    }
}
