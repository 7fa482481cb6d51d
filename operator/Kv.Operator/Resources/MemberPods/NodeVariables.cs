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

    /// <summary>Returns the environment of a member's kv-node container. If spec.env is set, the user's variables are
    /// added, after the node's name and address and the OpenTelemetry attributes that identify the member.</summary>
    public static IEnumerable<V1EnvVar> Of(ClusterLayout layout, string member)
    {
        yield return FromField("POD_IP", "status.podIP");
        yield return new V1EnvVar { Name = "DOTNET_EnableDiagnostics", Value = "0" };
        if (layout.Spec.Env is not { Count: > 0 } given)
            yield break;

        // NODE_NAME and HOST_IP come before the user's variables, because Kubernetes expands $(NAME) only for variables
        // that are defined earlier in the list.
        yield return FromField("NODE_NAME", "spec.nodeName");
        yield return FromField("HOST_IP", "status.hostIP");
        if (given.All(variable => variable.Name != ResourceAttributes))
            yield return new V1EnvVar { Name = ResourceAttributes, Value = Attributes(layout, member) };
        foreach (EnvVariable variable in given)
        {
            bool extendsDefaultAttributes = variable is { Name: ResourceAttributes, Value: not null };
            yield return new V1EnvVar
            {
                Name = variable.Name,
                Value = extendsDefaultAttributes ? $"{Attributes(layout, member)},{variable.Value}" : variable.Value,
                ValueFrom = variable.ValueFrom is { } source ? FromSecret(source.SecretKeyRef) : null,
            };
        }
    }

    /// <summary>Returns the variables that let a user run etcdctl in a member's container without TLS flags. The
    /// variables name only files that the container already has. Only the necessary variables are set, because etcdctl
    /// rejects a flag whose variable is also set.</summary>
    public static IEnumerable<V1EnvVar> ForEtcdctl(ClusterLayout layout, string member, string tlsFolder)
    {
        if (!layout.HasClientTls || layout.Tls?.Client is not { } tls)
            yield break;
        yield return new V1EnvVar { Name = $"{Etcdctl}CACERT", Value = $"{tlsFolder}/ca.crt" };
        if (tls.RequireClientCertificate == true)
        {
            yield return new V1EnvVar { Name = $"{Etcdctl}CERT", Value = $"{tlsFolder}/tls.crt" };
            yield return new V1EnvVar { Name = $"{Etcdctl}KEY", Value = $"{tlsFolder}/tls.key" };
        }

        // A certificate that the operator did not issue may not be valid for etcdctl's default address, 127.0.0.1, so
        // etcdctl gets the member's own URL.
        if (tls.Issuer != CertificateIssuer.Operator)
            yield return new V1EnvVar { Name = $"{Etcdctl}ENDPOINTS", Value = layout.ClientUrlOf(member) };
    }

    /// <summary>Selects those of a member's variables that the other containers of the kv-node image also get, such as
    /// init containers and Jobs. The variables for telemetry and etcdctl are left out. A variable that is filled from a
    /// field of the pod is kept only if another variable's value refers to it.</summary>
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

    /// <summary>Returns a variable of <c>spec.env</c> with the value that a running pod has for that variable. This
    /// serves to reconstruct the settings from which the pod was built, if the status has lost them.</summary>
    public static EnvVariable AsRunning(EnvVariable given, V1EnvVar running)
    {
        // The pod's resource attributes also name the pod's own member, so they cannot serve as a value of the spec.
        if (given.Name == ResourceAttributes)
            return given;

        return new EnvVariable
        {
            Name = given.Name,
            Value = running.Value,
            ValueFrom = running.ValueFrom?.SecretKeyRef is { } secret
                ? new EnvSource { SecretKeyRef = { Name = secret.Name, Key = secret.Key } }
                : null,
        };
    }

    /// <summary>Builds the value of OTEL_RESOURCE_ATTRIBUTES, which identifies a member in its telemetry. The attribute
    /// names follow OpenTelemetry's semantic conventions for services and Kubernetes. If a name appears twice, kv-node
    /// uses the last value, so the attributes that the user appends override these defaults.</summary>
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
