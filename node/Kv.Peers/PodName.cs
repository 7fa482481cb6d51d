namespace Kv.Peers;

/// <summary>The DNS name that Kubernetes gave this process's pod. Only one pod has that name at a time, and a copy in
/// another namespace has another. It identifies a restarted member while DNS caches still return its previous address,
/// which lasts 30 seconds with kubeadm's settings.</summary>
public static class PodName
{
    private const string HostsPath = "/etc/hosts";

    // The kubelet's first line. With host networking it differs, and the file is a copy of the node's.
    private const string Banner = "# Kubernetes-managed hosts file.";

    /// <summary>Returns the name, or an empty string if this process does not run in a pod with a DNS name.</summary>
    public static string Find()
    {
        try
        {
            return Find(File.ReadAllLines(HostsPath));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    /// <summary>Finds the line <c>ADDRESS HOST.SERVICE.NAMESPACE.svc.DOMAIN HOST</c>. Lines after the second comment
    /// are ignored: they are the pod's <c>hostAliases</c>, which can claim any name.</summary>
    internal static string Find(string[] hosts)
    {
        if (hosts is not [Banner, ..])
            return "";
        foreach (string line in hosts.Skip(1).TakeWhile(line => !line.StartsWith('#')))
        {
            if (line.Split('\t') is [_, string name, string host] && name.Split('.') is [string first, _, _, "svc", ..]
                && first == host)
            {
                return name;
            }
        }

        return "";
    }

    /// <summary>Whether the URL names another pod. Stale DNS leads to whichever pod has the address now, which may be a
    /// copy of the member.</summary>
    internal static bool Contradicts(string pod, Uri url) =>
        pod.Split('.') is [string host, _, string space, ..]
        && url.Host.Split('.') is [string wantedHost, _, string wantedSpace, "svc", ..]
        && (host != wantedHost || space != wantedSpace);

    /// <summary>Whether the URL's host is the pod's name, with or without the parts that a search domain adds.
    /// </summary>
    internal static bool IsHostOf(string pod, Uri url)
    {
        string host = url.Host.TrimEnd('.');
        return host.Contains('.') && $"{pod}.".StartsWith($"{host}.", StringComparison.OrdinalIgnoreCase);
    }
}
