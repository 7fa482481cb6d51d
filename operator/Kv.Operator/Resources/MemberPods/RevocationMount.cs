using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Gives a member's pod the operator's list of revoked client certificates. The list is an annotation of the
/// pod, which the kubelet mounts as a file and updates when the annotation changes. A mounted Secret would keep the
/// member from starting if it were missing or damaged. None of this is part of the template hash, so a pod gets the
/// list when it is next replaced.</summary>
internal static class RevocationMount
{
    public const string Flag = $"{FlagName}={Folder}/{File}";

    private const string FlagName = "--client-crl-file";
    private const string FlagVariable = "ETCD_CLIENT_CRL_FILE";
    private const string Folder = "/etc/kv/revoked-clients";
    private const string File = "list.crl";

    /// <summary>Whether the pod requires client certificates, and can read the operator's list.</summary>
    public static bool Fits(V1Pod pod) =>
        MemberPod.HasFlag(pod, NodeFlags.RequireClientCertificate) && !HasOtherList(pod);

    public static bool IsIn(V1Pod pod) => MemberPod.HasFlag(pod, Flag);

    /// <summary>Whether the cluster's spec gives the pod a list of its own. A member reads only one file.</summary>
    public static bool HasOtherList(V1Pod pod)
    {
        bool hasFlag = MemberPod.HasFlag(pod, FlagName) || MemberPod.HasFlag(pod, FlagName[1..]);
        bool hasVariable = pod.Spec.Containers.Any(
            container => container.Name == MemberPod.Container && container.Env?.Any(IsFlagVariable) == true);
        return !IsIn(pod) && (hasFlag || hasVariable);

        static bool IsFlagVariable(V1EnvVar variable) => variable.Name == FlagVariable;
    }

    /// <param name="list">The revocation lists, in PEM.</param>
    public static void AddTo(V1Pod pod, string list)
    {
        pod.SetAnnotation(Names.RevokedCertificates, list);
        var file = new V1DownwardAPIVolumeFile
        {
            Path = File,
            FieldRef = new() { FieldPath = $"metadata.annotations['{Names.RevokedCertificates}']" },
        };
        var volume = new V1Volume { Name = Reserved.RevocationVolume, DownwardAPI = new() { Items = [file] } };
        pod.Spec.Volumes = [.. pod.Spec.Volumes, volume];

        V1Container node = pod.Spec.Containers[0];
        var mount = new V1VolumeMount { Name = Reserved.RevocationVolume, MountPath = Folder, ReadOnlyProperty = true };
        node.VolumeMounts = [.. node.VolumeMounts, mount];
        node.Args = [.. node.Args, Flag];
    }
}
