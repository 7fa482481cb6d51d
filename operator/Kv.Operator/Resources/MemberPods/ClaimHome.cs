using System.Security.Cryptography;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Where a claim's data was written. A member's data holds the addresses of its peers, so it may start only
/// there. Backup tools copy the annotation along with the data, and a mismatch then reveals the copy.
/// <code>
/// kvoperator.io/home: claim=NAMESPACE/NAME uid=CLAIM-UID volume=PV-NAME kubernetes=CA-HASH bootstrap=SOURCE-HASH
/// </code></summary>
public sealed record ClaimHome(string Claim, string Uid, string Volume, string Kubernetes, string Bootstrap)
{
    /// <summary>The claim's current identity, to compare with the identity in its annotation.</summary>
    public static ClaimHome Of(ClusterLayout layout, V1PersistentVolumeClaim claim) => new(
        $"{layout.Namespace}/{claim.Name()}",
        claim.Uid(),
        claim.Spec.VolumeName ?? "",
        layout.Defaults.KubernetesId,
        layout.Spec.Bootstrap switch
        {
            { FromEtcd: not null } => "etcd",
            { FromSnapshot: { } source } => Fingerprint(KubernetesJson.SerializeToUtf8Bytes(source)),
            _ => "",
        });

    /// <returns>Null if the claim has no such annotation.</returns>
    public static ClaimHome? Read(V1PersistentVolumeClaim claim)
    {
        string[] fields = claim.GetAnnotation(Names.Home)?.Split(' ') ?? [];
        string Field(string key) =>
            Array.Find(fields, field => field.StartsWith(key + "=", StringComparison.Ordinal))?[(key.Length + 1)..]
            ?? "";
        return fields.Length == 0
            ? null
            : new ClaimHome(Field("claim"), Field("uid"), Field("volume"), Field("kubernetes"), Field("bootstrap"));
    }

    public static string Fingerprint(ReadOnlySpan<byte> bytes) =>
        Convert.ToHexStringLower(SHA256.HashData(bytes).AsSpan(0, 8));

    /// <summary>Whether both describe the very same storage, even if the claim was created again.</summary>
    /// <param name="mayReuseNames">Whether the claim comes from a tool that gives a new disk the old volume's name.
    /// </param>
    public bool HasSameStorage(ClaimHome other, bool mayReuseNames) => Claim == other.Claim &&
        (Uid == other.Uid || (!mayReuseNames && Volume == other.Volume && Kubernetes == other.Kubernetes));

    public override string ToString() =>
        $"claim={Claim} uid={Uid} volume={Volume} kubernetes={Kubernetes} bootstrap={Bootstrap}";
}
