namespace Kv.Operator.Api;

/// <summary>Label, annotation and finalizer names. Existing objects are looked up by them, so they must never change.
/// </summary>
public static class Names
{
    public const string Group = "kvoperator.io";

    public const string Finalizer = "kvoperator.io/cluster";

    /// <summary>The finalizer of a KvUser whose Secret is in another namespace, where no owner reference can delete
    /// it.</summary>
    public const string UserFinalizer = "kvoperator.io/user-secret";

    public const string FieldManager = "kv-operator";

    /// <summary>Follows a cluster's name in the name of the Secret that records which client certificates the cluster
    /// has issued and revoked.</summary>
    public const string IssuedCertificatesSuffix = "-issued-certificates";

    /// <summary>Follows a standby's name in the name of its copy of the source's issued certificates.</summary>
    public const string SourceCertificatesSuffix = "-source-certificates";

    /// <summary>The key under which those two Secrets hold the certificates.</summary>
    public const string CertificateRegisterKey = "register.json.gz";

    /// <summary>Follows a cluster's name in the name of the Secret that lists the snapshots whose files await
    /// retention.</summary>
    public const string SnapshotFilesSuffix = "-snapshot-files";

    // Labels.
    public const string AppName = "app.kubernetes.io/name";
    public const string AppNameValue = "kv-node";
    public const string AppInstance = "app.kubernetes.io/instance";
    public const string ManagedBy = "app.kubernetes.io/managed-by";
    public const string Cluster = "kvoperator.io/cluster";
    public const string Member = "kvoperator.io/member";

    /// <summary>This label is on a cluster's archiver pod. Its value is the cluster's name.</summary>
    public const string Archiver = "kvoperator.io/archiver";

    /// <summary>This label is on the pods that the client Service may select.</summary>
    public const string Serving = "kvoperator.io/serving";

    /// <summary>This label is on the claims that were kept after their member was removed or their cluster was
    /// deleted.</summary>
    public const string Retained = "kvoperator.io/retained";

    /// <summary>Velero sets this label on the objects that it restores.</summary>
    public const string VeleroRestore = "velero.io/restore-name";

    // Annotations.
    public const string ClusterUid = "kvoperator.io/cluster-uid";
    public const string TemplateHash = "kvoperator.io/template-hash";
    public const string InitialCluster = "kvoperator.io/initial-cluster";

    /// <summary>A user changes the value of this annotation on a cluster to request a rotation of its CA.</summary>
    public const string RotateAuthority = "kvoperator.io/rotate-authority";

    /// <summary>This annotation is retired. Up to release 10.6.0, it requested a restore of a cluster, and marked the
    /// KvRestore that the operator created for that request.</summary>
    public const string Recover = "kvoperator.io/recover";

    /// <summary>This annotation is on a claim on which no member has run yet. Its value is the UID of the KvRestore
    /// that fills the claim.</summary>
    public const string PreparedFor = "kvoperator.io/prepared-for";

    /// <summary>This annotation is on the claims of a promoted cluster until its source is marked as replaced. Its
    /// value is the source's ID and the revision of the promotion.</summary>
    public const string Replaces = "kvoperator.io/replaces";

    /// <summary>This annotation is on a claim that holds a standby's data, which no member has served yet.</summary>
    public const string Standby = "kvoperator.io/standby";

    /// <summary>On the source of a switchover, this annotation holds the request to seal the cluster.</summary>
    public const string Seal = "kvoperator.io/seal";

    /// <summary>On a sealed cluster, this annotation asks the operator to accept writes again. Its value is the key
    /// from a switchover that was called off, or <c>force-</c> followed by the seal's ID.</summary>
    public const string Unseal = "kvoperator.io/unseal";

    /// <summary>On a cluster, this annotation names the member that should become the leader. The operator removes the
    /// annotation when it is done.</summary>
    public const string MoveLeader = "kvoperator.io/move-leader";

    /// <summary>On a cluster, this annotation lets a change of TLS or a CA rotation go on although some clients would
    /// then be refused. Its value names those clients: <c>plain</c>, <c>tls</c>, or the value that
    /// status.authorityRotation gives.</summary>
    public const string RefuseClients = "kvoperator.io/refuse-clients";

    /// <summary>If a cluster has this annotation with the value <c>true</c>, it hibernates without taking a snapshot
    /// first.</summary>
    public const string HibernateWithoutSnapshot = "kvoperator.io/hibernate-without-snapshot";

    /// <summary>The operator sends this annotation only in dry runs, to find out whether the admission policy that
    /// protects clusters from deletion is installed. That policy rejects the annotation.</summary>
    public const string TestProtection = "kvoperator.io/test-deletion-protection";

    /// <summary>On a member's claim, this annotation says that the member's log is on a second claim.</summary>
    public const string HasLogVolume = "kvoperator.io/has-log-volume";

    /// <summary>This annotation is on the surviving member's pod while that pod runs with --force-new-cluster. Its
    /// value is the recovery's sequence number.</summary>
    public const string Recovery = "kvoperator.io/recovery";

    /// <summary>This annotation is on the claims that a recovery has taken out of use. Its value is the recovery's
    /// sequence number.</summary>
    public const string Fenced = "kvoperator.io/fenced";

    /// <summary>If a cluster has this annotation with the value <c>true</c>, it may be upgraded or downgraded to any
    /// version.</summary>
    public const string AllowUnsupportedUpgrade = "kvoperator.io/allow-unsupported-upgrade";

    public const string InitializedFor = "kvoperator.io/initialized-for";

    /// <summary>This annotation is on a retained claim whose member was removed from the cluster.</summary>
    public const string Removed = "kvoperator.io/removed";

    /// <summary>On the claims of a deleted cluster, this annotation holds a comma-separated list of the cluster's
    /// voters.</summary>
    public const string Voters = "kvoperator.io/voters";

    /// <summary>This annotation is on a claim that a KvCluster took over from a deleted KvCluster.</summary>
    public const string Resumed = "kvoperator.io/resumed";

    /// <summary>On a claim, this annotation records where the claim's data was written, so that the operator can
    /// recognize a copy.</summary>
    public const string Home = "kvoperator.io/home";

    /// <summary>This annotation is on a copied claim from which a new cluster starts. Its value is the ID of the
    /// original cluster.</summary>
    public const string CopyOf = "kvoperator.io/copy-of";

    /// <summary>On a claim that has <see cref="CopyOf"/>, this annotation holds the highest revision on any of the
    /// copied volumes.</summary>
    public const string CopiedRevision = "kvoperator.io/copied-revision";

    /// <summary>This key is on a pod that only inspects a volume. Its value is the UID of the volume's claim.</summary>
    public const string Inspects = "kvoperator.io/inspects";

    /// <summary>On a claim, this annotation records the storage class that the spec named, because the API server may
    /// fill in another class.</summary>
    public const string RequestedClass = "kvoperator.io/requested-class";

    /// <summary>On a claim, this annotation records that the cluster has had the operator's default memory limit since
    /// it was created.</summary>
    public const string DefaultMemory = "kvoperator.io/default-memory";

    /// <summary>On a claim, this annotation holds a copy of status.security as JSON, so that the settings last as long
    /// as the data.</summary>
    public const string Security = "kvoperator.io/security";

    /// <summary>On a Secret, this annotation holds the namespace and name of the KvUser that the Secret belongs
    /// to.</summary>
    public const string User = "kvoperator.io/user";

    /// <summary>On a KvUser's Secret, this annotation names the key of the Secret that holds the password.</summary>
    public const string PasswordKey = "kvoperator.io/password-key";

    /// <summary>On a KvUser's Secret, this annotation names the namespace in which the operator wrote the Secret. It
    /// distinguishes a backup tool's copy from a Secret that was written for a KvUser of another namespace.</summary>
    public const string WrittenIn = "kvoperator.io/written-in";

    /// <summary>A user changes the value of this annotation on a KvUser to request a new certificate.</summary>
    public const string RenewCertificate = "kvoperator.io/renew-certificate";

    /// <summary>A user changes the value of this annotation on a KvUser to request a new password.</summary>
    public const string RenewPassword = "kvoperator.io/renew-password";

    /// <summary>On the Secret with root's password, this annotation holds the cluster's ID and status.auth.rootLogin.
    /// </summary>
    public const string RootLogin = "kvoperator.io/root-login";

    /// <summary>On a member's pod, this annotation holds the list of revoked client certificates, in PEM.</summary>
    public const string RevokedCertificates = "kvoperator.io/revoked-certificates";

    /// <summary>On a namespace, this annotation lists the other namespaces whose KvUsers may have their Secrets in it.
    /// The list is comma-separated.</summary>
    public const string SecretsFrom = "kvoperator.io/accept-secrets-from";

    /// <summary>On a Service, this annotation names the cluster that may take the Service over.</summary>
    public const string HandOverTo = "kvoperator.io/hand-over-to";

    public static string PeerServiceOf(string cluster) => cluster + "-peers";

    public static string ClientServiceOf(string cluster) => cluster;
}
