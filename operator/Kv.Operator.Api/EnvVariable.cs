using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>An environment variable for the members, in the format of a container spec. Only OpenTelemetry variables
/// are allowed; every other setting has its own spec field, so that the operator knows about it.</summary>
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
    /// <summary>The required prefix of variable names.</summary>
    public const string Prefix = "OTEL_";

    [Required]
    [Pattern($"^{Prefix}[A-Z0-9_]+$")]
    [Length(6, 128)]
    [Description("Name of the variable, such as OTEL_EXPORTER_OTLP_ENDPOINT. Must start with OTEL_.")]
    public string Name { get; set; } = "";

    [Length(0, 4096)]
    [Description(
        "Value of the variable. $(NODE_NAME), $(HOST_IP) and $(POD_IP) expand to the member's node name, node IP and " +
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
