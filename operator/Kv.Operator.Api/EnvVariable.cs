using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>An environment variable, in the format of a container spec. Only listed names are allowed: ETCD_* and KV_*
/// would bypass the reserved flags, and a cloud's variables would redirect a destination or lend credentials to every
/// KvSnapshot.</summary>
[ValidationRule(
    "has(self.value) != has(self.valueFrom)",
    "set exactly one of value and valueFrom for each variable in spec.env")]
[ValidationRule(
    "!has(self.value) || !self.name.endsWith('_PROTOCOL') || self.value in ['', 'grpc', 'http/protobuf']",
    "spec.env: the OTLP protocol must be grpc or http/protobuf")]
[ValidationRule(
    "!has(self.value) || !self.name.endsWith('_ENDPOINT') || self.value.matches('^(https?://.+)?$')",
    "spec.env: an endpoint must be an http or https URL, such as http://collector.observability:4317")]
public sealed class EnvVariable : ApiModel
{
    /// <summary>The prefix of the OpenTelemetry variables. Only the kv-node container of a member gets these
    /// variables.</summary>
    public const string Prefix = "OTEL_";

    [Required]
    [Pattern("^((OTEL|OPENSSL)_[A-Z0-9_]+|(HTTPS?|ALL|NO)_PROXY|(https?|all|no)_proxy|SSL_CERT_(FILE|DIR))$")]
    [Length(6, 128)]
    [Description(
        "Name of the variable: HTTPS_PROXY, HTTP_PROXY, ALL_PROXY or NO_PROXY (also in lower case), SSL_CERT_FILE, " +
        "SSL_CERT_DIR, or a name that starts with OTEL_ or OPENSSL_.")]
    public string Name { get; set; } = "";

    [Length(0, 4096)]
    [Description(
        "Value of the variable. $(NODE_NAME), $(HOST_IP) and $(POD_IP) expand to the pod's node name, node IP and " +
        "pod IP.")]
    public string? Value { get; set; }

    [Description("Reads the value from a Secret. Use this instead of value for credentials.")]
    public EnvSource? ValueFrom { get; set; }
}

public sealed class EnvSource : ApiModel
{
    [Required]
    [Description("The Secret and key that hold the value.")]
    public SecretKeyReference SecretKeyRef { get; set; } = new();
}

public sealed class SecretKeyReference : ApiModel
{
    [Required]
    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of the Secret, in the cluster's namespace. Members see changes to the Secret only after a restart.")]
    public string Name { get; set; } = "";

    [Required]
    [Pattern("^[-._a-zA-Z0-9]+$")]
    [Length(1, 253)]
    [Description("Key in the Secret that holds the value.")]
    public string Key { get; set; } = "";
}
