using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Adoption;

/// <summary>Finds the problems that would stall the adoption of an etcd cluster, or cut off etcd's clients. These
/// checks run before the operator adds its first member to that cluster.</summary>
internal sealed class AdoptionPreflight(IKubernetesClient client, ClusterLayout layout)
{
    private readonly List<(BlockReason Kind, string Text)> _found = [];

    /// <summary>Checks a running etcd cluster before the operator adds its first member in order to take that cluster
    /// over. Returns the problems that the user must solve first.</summary>
    /// <param name="members">etcd's member list; empty if no member returned it.</param>
    /// <param name="token">An authentication token that etcd has issued to the operator; null if the operator did not
    /// need to log in.</param>
    /// <param name="reports">One response from each etcd member that the operator has reached.</param>
    public async Task<List<(BlockReason Kind, string Text)>> RunAsync(
        MemberListItem[] members, MemberReport[] reports, string? token, CancellationToken cancellationToken)
    {
        CheckMembers(members, reports);
        CheckData(reports);
        await CheckTokensAsync(token, cancellationToken);

        foreach (string name in ServiceAliases.Of(layout))
        {
            V1Service? service = await client.GetAsync<V1Service>(name, layout.Namespace, cancellationToken);
            if (service is not null)
                Mismatch(ServiceAliases.ProblemOf(service, layout));
        }

        CheckClientScheme(members);
        return _found;
    }

    /// <summary>Checks that etcd's clients use the same scheme (http or https) as the new members, because the alias
    /// Services will lead those clients to the new members.</summary>
    private void CheckClientScheme(MemberListItem[] members)
    {
        string[] urls = [.. members.SelectMany(member => member.ClientUrls)];
        if (ServiceAliases.Of(layout).Count == 0 || urls.Length == 0)
            return;
        if (!urls.Any(url => url.StartsWith($"{layout.ClientScheme}:", StringComparison.Ordinal)))
        {
            Mismatch($"etcd's clients connect to {urls[0]}, so they could not use the aliases. " +
                $"Recreate this KvCluster {(layout.HasClientTls ? "without" : "with")} spec.tls.client.");
        }
        else if (layout.HasClientTls && layout.Cluster.Spec.Tls?.Client is null)
        {
            Mismatch("etcd's clients would not trust the operator's CA, so they could not use the aliases. " +
                "Name certificates from etcd's CA in spec.tls.client.");
        }
    }

    /// <summary>Notes a problem for each member of the etcd cluster that would keep the operator's members from
    /// joining: a learner, a member that has not answered, and a member whose peer URL no pod can reach.</summary>
    private void CheckMembers(MemberListItem[] members, MemberReport[] reports)
    {
        foreach (MemberListItem line in members)
        {
            string name = $"{line.Name} ({line.Id:x})".TrimStart();
            if (line.IsLearner)
            {
                Mismatch($"The etcd member {name} is a learner, and etcd allows only one. Promote or remove it.");
            }
            else if (reports.All(report => report.Answer.Id != line.Id))
            {
                _found.Add((BlockReason.EtcdUnreachable,
                    $"The etcd member {name} is unhealthy, or the operator cannot reach it. Repair the member, or " +
                    "add its client URL to spec.bootstrap.fromEtcd.endpoints."));
            }

            if (Uri.TryCreate(line.PeerUrl, UriKind.Absolute, out Uri? url) && url.Host is "localhost" or "0.0.0.0")
            {
                Mismatch($"No pod can reach the peer URL {line.PeerUrl}. Make etcd listen on another address, and " +
                    $"run: etcdctl member update {line.Id:x} --peer-urls=URL");
            }
        }
    }

    /// <summary>Notes a problem if the operator's members could not take over the etcd cluster's data: etcd has an
    /// alarm, its database does not fit the new members' quota, or its cluster version is later than theirs.</summary>
    private void CheckData(MemberReport[] reports)
    {
        if (reports.Any(report => report.HasAlarms))
            Mismatch("etcd has an active alarm. Remove its cause, and run: etcdctl alarm disarm");
        long bytes = reports.Select(report => report.Answer.StoreBytes).DefaultIfEmpty().Max();
        if (bytes >= layout.QuotaBytes)
        {
            Mismatch($"etcd's database has {bytes >> 20} MiB, but the quota here is {layout.QuotaBytes >> 20} MiB. " +
                "Raise spec.storage.size or spec.storage.quota, or compact and defragment etcd.");
        }

        // The first version is the etcd version that the new members' image implements.
        Version? runs = Releases.EtcdVersionOf(VersionSteps.OfImage(layout.Images.ForMembers));
        Version? cluster = reports.Max(report => VersionSteps.Parse(report.Answer.ClusterVersion));
        if (runs is not null && cluster is not null && VersionSteps.IsLater(cluster, runs))
            Mismatch($"A member that reports {runs} cannot join a cluster of version {cluster}. Raise spec.version.");
    }

    /// <summary>Checks that the new members will accept the authentication tokens that etcd issues. If etcd issues
    /// JWTs, spec.auth.jwt must name the same key and signing method. If it issues simple tokens, spec.auth.jwt must
    /// not be set.</summary>
    private async Task CheckTokensAsync(string? token, CancellationToken cancellationToken)
    {
        string? method = token is null ? null : JwtCheck.MethodOf(token);
        if (layout.Spec.Auth?.Jwt is not { } jwt)
        {
            if (method is not null)
            {
                Mismatch($"etcd issues JWTs ({method}), which new members must accept. " +
                    "Name the Secret with etcd's signing key in spec.auth.jwt.");
            }

            return;
        }

        V1Secret? secret = await client.GetAsync<V1Secret>(jwt.SecretName, layout.Namespace, cancellationToken);
        if (secret?.Data is not { } data || !data.TryGetValue(jwt.Key, out byte[]? key))
        {
            Mismatch($"The Secret {jwt.SecretName} in spec.auth.jwt does not exist, or has no key {jwt.Key}.");
        }
        else if (token is not null && method is null)
        {
            Mismatch("etcd issues simple tokens. Remove spec.auth.jwt until the adoption is complete.");
        }
        else if (method is not null && method != jwt.SignMethod)
        {
            Mismatch($"etcd signs its tokens with {method}. Set spec.auth.jwt.signMethod to that.");
        }
        else if (token is not null && !JwtCheck.MayHaveSigned(key, token))
        {
            Mismatch($"etcd signs its tokens with another key than {jwt.Key} in the Secret {jwt.SecretName}. " +
                "Name the Secret with etcd's signing key in spec.auth.jwt.");
        }
    }

    /// <summary>Notes a way in which the etcd cluster does not fit this KvCluster, unless the text is null.</summary>
    private void Mismatch(string? text)
    {
        if (text is not null)
            _found.Add((BlockReason.EtcdMismatch, text));
    }
}
