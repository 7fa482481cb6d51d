using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Builds the environment of kv-node. Telemetry variables are added only if <c>spec.env</c> is set, so that
/// pods of other clusters stay unchanged.</summary>
internal static class NodeVariables
{
    private const string ResourceAttributes = $"{EnvVariable.Prefix}RESOURCE_ATTRIBUTES";
    private const string Etcdctl = "ETCDCTL_";

    public static IEnumerable<V1EnvVar> Of(ClusterLayout layout, string member)
    {
        yield return FromField("POD_IP", "status.podIP");
        yield return new V1EnvVar { Name = "DOTNET_EnableDiagnostics", Value = "0" };
        if (layout.Spec.Env is not { Count: > 0 } given)
            yield break;

        // These come first, because Kubernetes expands $(NAME) only for variables defined earlier.
        yield return FromField("NODE_NAME", "spec.nodeName");
        yield return FromField("HOST_IP", "status.hostIP");
        if (given.All(variable => variable.Name != ResourceAttributes))
            yield return new V1EnvVar { Name = ResourceAttributes, Value = Attributes(layout, member) };
        foreach (EnvVariable variable in given)
        {
            bool isExtended = variable is { Name: ResourceAttributes, Value: not null };
            yield return new V1EnvVar
            {
                Name = variable.Name,
                Value = isExtended ? $"{Attributes(layout, member)},{variable.Value}" : variable.Value,
                ValueFrom = variable.ValueFrom is { } source ? FromSecret(source.SecretKeyRef) : null,
            };
        }
    }

    /// <summary>Lets etcdctl run in the container without flags. It only uses files that the container already has.
    /// etcdctl rejects a flag whose variable is set, so only the necessary variables are set.</summary>
    public static IEnumerable<V1EnvVar> ForEtcdctl(ClusterLayout layout, string member, string tlsFolder)
    {
        if (!layout.HasClientTls || layout.Tls?.Client is not { } tls)
            yield break;
        yield return new V1EnvVar { Name = $"{Etcdctl}CACERT", Value = $"{tlsFolder}/ca.crt" };
        if (tls.RequireClientCertificate)
        {
            yield return new V1EnvVar { Name = $"{Etcdctl}CERT", Value = $"{tlsFolder}/tls.crt" };
            yield return new V1EnvVar { Name = $"{Etcdctl}KEY", Value = $"{tlsFolder}/tls.key" };
        }

        // Another issuer's certificate may not be valid for etcdctl's default address, 127.0.0.1.
        if (tls.Issuer != CertificateIssuer.Operator)
            yield return new V1EnvVar { Name = $"{Etcdctl}ENDPOINTS", Value = layout.ClientUrlOf(member) };
    }

    /// <summary>The part of a server's variables that every other container of the kv-node image gets. A field of the
    /// pod is included only if a value refers to it.</summary>
    public static IEnumerable<V1EnvVar> ForTools(IEnumerable<V1EnvVar> ofServer)
    {
        V1EnvVar[] shared =
        [
            .. ofServer.Where(each => !each.Name.StartsWith(EnvVariable.Prefix, StringComparison.Ordinal) &&
                !each.Name.StartsWith(Etcdctl, StringComparison.Ordinal)),
        ];
        return shared.Where(each => each.ValueFrom?.FieldRef is null ||
            shared.Any(other => other.Value?.Contains($"$({each.Name})", StringComparison.Ordinal) == true));
    }

    /// <summary>A variable of the spec, with the value that a running pod has for it.</summary>
    public static EnvVariable AsRunning(EnvVariable given, V1EnvVar running) => given.Name == ResourceAttributes
        ? given // The pod's value also names its member.
        : new EnvVariable
        {
            Name = given.Name,
            Value = running.Value,
            ValueFrom = running.ValueFrom?.SecretKeyRef is { } secret
                ? new EnvSource { SecretKeyRef = { Name = secret.Name, Key = secret.Key } }
                : null,
        };

    // The names follow OpenTelemetry's semantic conventions for services and Kubernetes. For duplicates kv-node uses
    // the last value, so the user's attributes override these.
    private static string Attributes(ClusterLayout layout, string member) => string.Join(
        ',',
        $"service.name={layout.Name}",
        $"service.namespace={layout.Namespace}",
        $"service.instance.id={member}",
        $"k8s.namespace.name={layout.Namespace}",
        $"k8s.pod.name={member}",
        $"k8s.container.name={MemberPod.Container}",
        "k8s.node.name=$(NODE_NAME)");

    public static V1EnvVar FromField(string name, string path) => new()
    {
        Name = name,
        ValueFrom = new V1EnvVarSource { FieldRef = new V1ObjectFieldSelector { FieldPath = path } },
    };

    private static V1EnvVarSource FromSecret(SecretKeyReference key) =>
        new() { SecretKeyRef = new V1SecretKeySelector { Name = key.Name, Key = key.Key } };
}
