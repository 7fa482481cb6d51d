using k8s.Models;

namespace Kv.Operator.Objects;

/// <summary>The flags and Secret-backed variables with which a kv-node container accesses S3 to write, read or delete a
/// snapshot.</summary>
public static class S3Access
{
    private const string AccessKeyId = "accessKeyId";
    private const string SecretAccessKey = "secretAccessKey";

    /// <summary>The keys that the Secret must have. With workload identity, it holds only the CA.</summary>
    public static IReadOnlyList<string> RequiredKeys(V1Secret? secret) =>
        secret?.Data is { Count: 1 } data && data.ContainsKey("ca.crt") ? [] : [AccessKeyId, SecretAccessKey];

    public static IEnumerable<string> Flags(string? endpoint, string? region)
    {
        if (endpoint is not null)
            yield return $"--s3-endpoint={endpoint}";
        if (region is not null)
            yield return $"--s3-region={region}";
    }

    /// <param name="secret">The Secret's name; null for a volume or with workload identity.</param>
    public static IEnumerable<V1EnvVar> Variables(string? secret)
    {
        if (secret is null)
            yield break;
        yield return FromSecret("AWS_ACCESS_KEY_ID", secret, AccessKeyId);
        yield return FromSecret("AWS_SECRET_ACCESS_KEY", secret, SecretAccessKey);
        yield return FromSecret("AWS_SESSION_TOKEN", secret, "sessionToken");
        yield return FromSecret("S3_CA_PEM", secret, "ca.crt");
    }

    private static V1EnvVar FromSecret(string variable, string secret, string key) => new()
    {
        Name = variable,
        ValueFrom = new V1EnvVarSource
        {
            SecretKeyRef = new V1SecretKeySelector { Name = secret, Key = key, Optional = true },
        },
    };
}
