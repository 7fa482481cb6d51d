using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

/// <summary>An S3-compatible bucket and its connection settings.</summary>
public abstract class S3Store : ApiModel
{
    [Required]
    [Pattern("^[a-z0-9][-a-z0-9.]*[a-z0-9]$")]
    [Length(3, 63)]
    [Description("Name of the bucket. The bucket must already exist.")]
    public string Bucket { get; set; } = "";

    [Pattern("^https?://[^/\\s]+/?$")]
    [Length(1, 512)]
    [Description("URL of the S3-compatible service. Leave unset for AWS S3.")]
    public string? Endpoint { get; set; }

    [Length(1, 64)]
    [Description("Region used to sign requests. Defaults to us-east-1.")]
    public string? Region { get; set; }

    [Description(
        "Whether the bucket's name is in the URL's path or in its host name. Defaults to Path if endpoint is set, " +
        "and otherwise to VirtualHost.")]
    public S3Addressing? Addressing { get; set; }

    [Pattern(Patterns.ObjectName)]
    [Length(1, 253)]
    [Description(
        "Name of a Secret in the same namespace with the keys accessKeyId and secretAccessKey, and optionally " +
        "sessionToken and ca.crt. To use the workload identity of the pod's service account, leave it unset or " +
        "name a Secret that has only ca.crt.")]
    public string? CredentialsSecret { get; set; }
}

public enum S3Addressing
{
    Path,
    VirtualHost,
}
