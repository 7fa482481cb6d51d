namespace Kv.Operator.Api;

/// <summary>Label, annotation and finalizer names. Existing objects are looked up by them, so they must never change.
/// </summary>
public static class Names
{
    public const string Group = "kvoperator.io";

    public const string Finalizer = "kvoperator.io/cluster";

    /// <summary>On a KvUser whose Secret is in another namespace.</summary>
    public const string UserFinalizer = "kvoperator.io/user-secret";

    public const string FieldManager = "kv-operator";

    // Labels.
    public const string AppName = "app.kubernetes.io/name";
    public const string AppNameValue = "kv-node";
    public const string AppInstance = "app.kubernetes.io/instance";
    public const string ManagedBy = "app.kubernetes.io/managed-by";
    public const string Cluster = "kvoperator.io/cluster";
    public const string Member = "kvoperator.io/member";

    /// <summary>This label is on a cluster's archiver pod. Its value is the cluster's name.</summary>
    public const string Archiver = "kvoperator.io/archiver";

    /// <summary>On pods that the client Service may select.</summary>
    public const string Serving = "kvoperator.io/serving";

    /// <summary>On volumes that were kept after their member was removed or their cluster was deleted.</summary>
    public const string Retained = "kvoperator.io/retained";

    /// <summary>Velero sets it on the objects that it restores.</summary>
    public const string VeleroRestore = "velero.io/restore-name";

    // Annotations.
    public const string ClusterUid = "kvoperator.io/cluster-uid";
    public const string TemplateHash = "kvoperator.io/template-hash";
    public const string InitialCluster = "kvoperator.io/initial-cluster";
    /// <summary>On a cluster: changing the value requests a CA rotation.</summary>
    public const string RotateAuthority = "kvoperator.io/rotate-authority";

    /// <summary>On a cluster: requests a recovery from a lost quorum, or a restore from the archive. On the KvRestore
    /// that the operator creates for it: the same value.</summary>
    public const string Recover = "kvoperator.io/recover";

    /// <summary>On a claim on which no member has run yet: the UID of the KvRestore that fills it.</summary>
    public const string PreparedFor = "kvoperator.io/prepared-for";

    /// <summary>On a claim: it has the data of a standby, which no member has served yet.</summary>
    public const string Standby = "kvoperator.io/standby";

    /// <summary>On a cluster: a switchover's request to stop all changes.</summary>
    public const string Seal = "kvoperator.io/seal";

    /// <summary>On a cluster: the key of a switchover that was called off, or <c>force-SEAL</c>.</summary>
    public const string Unseal = "kvoperator.io/unseal";

    /// <summary>On a cluster: the member that is to lead. The operator removes it when it is done.</summary>
    public const string MoveLeader = "kvoperator.io/move-leader";

    /// <summary>On a cluster: <c>plain</c> or <c>tls</c>, the clients for which a change of TLS does not wait.
    /// </summary>
    public const string RefuseClients = "kvoperator.io/refuse-clients";

    /// <summary>On a cluster: <c>true</c> lets it hibernate without a snapshot.</summary>
    public const string HibernateWithoutSnapshot = "kvoperator.io/hibernate-without-snapshot";

    /// <summary>Only in dry runs: the policy that protects clusters from deletion rejects it.</summary>
    public const string TestProtection = "kvoperator.io/test-deletion-protection";

    /// <summary>On a member's claim: its log is on a second claim.</summary>
    public const string HasLogVolume = "kvoperator.io/has-log-volume";

    /// <summary>On the surviving member's pod while it runs with --force-new-cluster: the recovery's sequence number.
    /// </summary>
    public const string Recovery = "kvoperator.io/recovery";

    /// <summary>On volumes fenced by a recovery: the recovery's sequence number.</summary>
    public const string Fenced = "kvoperator.io/fenced";
    /// <summary>On a cluster: <c>true</c> allows an upgrade or downgrade to any version.</summary>
    public const string AllowUnsupportedUpgrade = "kvoperator.io/allow-unsupported-upgrade";

    public const string InitializedFor = "kvoperator.io/initialized-for";

    /// <summary>On a retained claim whose member was removed from the cluster.</summary>
    public const string Removed = "kvoperator.io/removed";

    /// <summary>On the claims of a deleted cluster: its voters, separated by commas.</summary>
    public const string Voters = "kvoperator.io/voters";

    /// <summary>On a claim that was taken over from a deleted KvCluster.</summary>
    public const string Resumed = "kvoperator.io/resumed";

    /// <summary>On a claim: where its data was written.</summary>
    public const string Home = "kvoperator.io/home";

    /// <summary>On a copied claim that a new cluster starts from: the ID of the original cluster.</summary>
    public const string CopyOf = "kvoperator.io/copy-of";

    /// <summary>Beside <see cref="CopyOf"/>: the highest revision on the copied volumes.</summary>
    public const string CopiedRevision = "kvoperator.io/copied-revision";

    /// <summary>On a pod that only inspects a volume: the UID of the claim.</summary>
    public const string Inspects = "kvoperator.io/inspects";

    /// <summary>On a claim: the storage class that the spec named. The API server may fill in another one.</summary>
    public const string RequestedClass = "kvoperator.io/requested-class";

    /// <summary>On a claim: the cluster has had the operator's default memory limit from its start.</summary>
    public const string DefaultMemory = "kvoperator.io/default-memory";

    /// <summary>On a Secret: the namespace and name of its KvUser.</summary>
    public const string User = "kvoperator.io/user";

    /// <summary>On a KvUser's Secret, this annotation names the key of the Secret that holds the password.</summary>
    public const string PasswordKey = "kvoperator.io/password-key";

    /// <summary>On a KvUser's Secret, this annotation names the namespace in which the operator wrote the Secret. It
    /// distinguishes a backup tool's copy from a Secret that was written for a KvUser of another namespace.</summary>
    public const string WrittenIn = "kvoperator.io/written-in";

    /// <summary>On a KvUser: changing the value requests a new certificate.</summary>
    public const string RenewCertificate = "kvoperator.io/renew-certificate";

    /// <summary>On a KvUser: changing the value requests a new password.</summary>
    public const string RenewPassword = "kvoperator.io/renew-password";

    /// <summary>On a namespace: the namespaces whose KvUsers may have Secrets here, separated by commas.</summary>
    public const string SecretsFrom = "kvoperator.io/accept-secrets-from";

    /// <summary>On a Service: the cluster that may take it over.</summary>
    public const string HandOverTo = "kvoperator.io/hand-over-to";

    public static string PeerServiceOf(string cluster) => cluster + "-peers";

    public static string ClientServiceOf(string cluster) => cluster;
}
