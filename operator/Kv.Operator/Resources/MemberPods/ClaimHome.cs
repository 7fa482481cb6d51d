using System.Security.Cryptography;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Identifies the claim, the volume and the Kubernetes cluster in which a member's data was written, and is
/// stored in an annotation of the claim. The data holds the addresses of the member's peers, so a member may start on
/// the data only in that place. Backup tools copy the annotation along with the data, so an annotation that does not
/// match its claim reveals a copy.
/// <code>
/// kvoperator.io/home: claim=NAMESPACE/NAME uid=CLAIM-UID volume=PV-NAME kubernetes=CA-HASH bootstrap=SOURCE-HASH
/// </code></summary>
/// <param name="Kubernetes">A hash of the API server's CA, which identifies the Kubernetes cluster.</param>
/// <param name="Bootstrap">What spec.bootstrap named as the origin of the data: "etcd", a hash of the snapshot source,
/// or nothing.</param>
public sealed record ClaimHome(string Claim, string Uid, string Volume, string Kubernetes, string Bootstrap)
{
    /// <summary>Returns the identity that a member's claim has now: its name, UID and volume, the Kubernetes cluster,
    /// and the origin of the data. If the identity that is stored in the claim's annotation differs, a backup tool may
    /// have copied the claim.</summary>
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

    /// <summary>Parses the identity that is stored in the claim's annotation. That identity says in which claim, volume
    /// and Kubernetes cluster the member's data was written.</summary>
    /// <returns>Null if the claim lacks the annotation.</returns>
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

    /// <summary>Whether this identity and the other describe the same disk. The claim's name must match. A claim that
    /// was created again has a new UID, but still counts as the same if it has the same volume in the same Kubernetes
    /// cluster.</summary>
    /// <param name="mayReuseNames">Whether the claim comes from a tool that gives a new disk the old volume's name. An
    /// equal volume name then proves nothing.</param>
    public bool HasSameStorage(ClaimHome other, bool mayReuseNames)
    {
        if (Claim != other.Claim)
            return false;
        if (Uid == other.Uid)
            return true;
        return !mayReuseNames && Volume == other.Volume && Kubernetes == other.Kubernetes;
    }

    public override string ToString() =>
        $"claim={Claim} uid={Uid} volume={Volume} kubernetes={Kubernetes} bootstrap={Bootstrap}";
}
