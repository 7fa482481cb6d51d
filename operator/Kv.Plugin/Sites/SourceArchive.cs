using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The archive of an old source, with the flags, variables and volumes that a pod needs to read it. This class
/// repeats the logic of the operator's <c>StoreAccess</c> and <c>SnapshotStorage</c>, and a test compares their
/// results.</summary>
internal sealed record SourceArchive(JsonNode Destination, string Namespace, string Cluster, string IdentitySecret)
{
    private const string MountPath = "/snapshots";
    private const string AzureIdentityLabel = "azure.workload.identity/use";

    /// <summary>The archiver's flags that are kept, because they depend on neither its bucket nor its
    /// cluster.</summary>
    private static readonly string[] KeptFlags = ["--scratch", "--message-file"];

    /// <summary>The archiver's flags with which it reaches its cluster.</summary>
    private static readonly string[] ClusterFlags = ["--endpoints", "--cluster-id", "--cacert", "--cert", "--key"];

    /// <summary>The prefixes of the environment variables that give a pod access to a bucket, whether they come from a
    /// Secret or from a workload identity.</summary>
    private static readonly string[] StorePrefixes = ["AWS_", "S3_", "GOOGLE_", "GCS_", "AZURE_"];

    /// <summary>The service account with which a pod reads the archive. If it is null, the pod uses the namespace's
    /// default account.</summary>
    public string? ServiceAccount { get; private init; }

    /// <summary>Whether a pod that reads this archive also connects to the archiver's cluster, as an undo must.
    /// </summary>
    public bool KeepsCluster { get; init; }

    public string Url => Kind switch
    {
        _ when Kind == DestinationField.S3 =>
            $"s3://{Store.Text(StoreField.Bucket)}/{KeyBelow(StoreField.Prefix, $"{Namespace}/")}",
        _ when Kind == DestinationField.Gcs =>
            $"gs://{Store.Text(StoreField.Bucket)}/{KeyBelow(StoreField.Prefix, $"{Namespace}/")}",
        _ when Kind == DestinationField.Azure =>
            $"azblob://{Store.Text(StoreField.Container)}/{KeyBelow(StoreField.Prefix, $"{Namespace}/")}",
        _ => $"file://{MountPath}/{KeyBelow(StoreField.Path, "")}",
    };

    private string Kind => Destinations.KindOf(Destination);

    private JsonNode? Store => Destinations.StoreOf(Destination);

    /// <summary>Returns the archive that a promoted cluster followed while it was a standby.</summary>
    public static SourceArchive FollowedBy(ClusterView promoted)
    {
        JsonNode standby = promoted.Spec.At(SpecField.Standby)!;
        return new SourceArchive(
            standby[StandbyField.Destination]!,
            standby[StandbyField.Namespace]?.Text() ?? promoted.Namespace,
            standby[StandbyField.Cluster]?.Text() ?? promoted.Name,
            standby[StandbyField.IdentitySecret]?.Text() ?? $"{promoted.Name}-backup-identity")
        {
            ServiceAccount = AccountOf(promoted, SpecField.StandbyServiceAccountName),
        };
    }

    public static SourceArchive WrittenBy(ClusterView source) =>
        new(source.ArchiveDestination!, source.Namespace, source.Name, source.IdentitySecret)
        {
            ServiceAccount = AccountOf(source, SpecField.ArchiveServiceAccountName),
        };

    /// <summary>Changes a copy of the archiver's pod so that it uses this archive. The pod then connects to no cluster,
    /// unless <see cref="KeepsCluster"/> is set.</summary>
    public void ApplyTo(JsonNode pod, JsonNode container)
    {
        string[] keptNames = KeepsCluster ? [.. KeptFlags, .. ClusterFlags] : KeptFlags;
        IEnumerable<string> kept =
            container.Items("args").Select(each => each.Text()).Where(flag => keptNames.Contains(flag.Split('=')[0]));
        string[] arguments = ["archive", "run", $"--to={Url}", .. kept, .. Flags()];
        container["args"] = new JsonArray([.. arguments.Select(each => (JsonNode)each)]);
        container["env"] = JsonPaths.CopyOf(container.Items("env").Where(IsOfNoStore).Concat(Variables()));

        JsonNode spec = pod["spec"]!;
        spec.RemoveAt("serviceAccount");
        spec["serviceAccountName"] = ServiceAccount;
        if (Kind == DestinationField.Azure && Store?[StoreField.CredentialsSecret] is null)
            pod.At("metadata.labels")![AzureIdentityLabel] = "true";
        MountClaim(spec, container);
    }

    private static string? AccountOf(ClusterView cluster, string preferredField) =>
        (cluster.Spec.At(preferredField) ?? cluster.Spec.At(SpecField.SnapshotsServiceAccountName) ??
            cluster.Spec.At(SpecField.SchedulingServiceAccountName))?.Text();

    private static bool IsOfNoStore(JsonNode variable) =>
        !StorePrefixes.Any(prefix => variable.Text("name").StartsWith(prefix, StringComparison.Ordinal));

    private string KeyBelow(string field, string scope)
    {
        string key = $"{Store.Text(field).Trim('/')}/{scope}{Cluster}.archive/".TrimStart('/');
        return string.Concat(key.Select(each => "%#?\\$".Contains(each) ? Uri.HexEscape(each) : $"{each}"));
    }

    // Returns the flags that locate the bucket. Each $ is doubled, because Kubernetes expands $(NAME) in a container's
    // arguments.
    private IEnumerable<string> Flags()
    {
        string[] fields = [StoreField.Account, StoreField.Endpoint, StoreField.Region];
        foreach (string field in fields.Where(each => Store?[each] is not null))
        {
            string value = UrlLogins.RemoveFrom(Store.Text(field));
            yield return $"--{Kind}-{field}={value.Replace("$", "$$", StringComparison.Ordinal)}";
        }

        if (Store.Text(StoreField.Addressing) is { Length: > 0 } style)
            yield return style == nameof(S3Addressing.Path) ? "--s3-addressing=path" : "--s3-addressing=virtual-host";
    }

    private IEnumerable<JsonNode> Variables()
    {
        string secret = Store.Text(StoreField.CredentialsSecret);
        (string Name, string Key)[] variables = Kind switch
        {
            _ when secret == "" => [],
            _ when Kind == DestinationField.S3 =>
            [
                ("AWS_ACCESS_KEY_ID", "accessKeyId"), ("AWS_SECRET_ACCESS_KEY", "secretAccessKey"),
                ("AWS_SESSION_TOKEN", "sessionToken"), ("S3_CA_PEM", "ca.crt"),
            ],
            _ when Kind == DestinationField.Gcs =>
                [("GOOGLE_CREDENTIALS_JSON", "credentials.json"), ("GCS_CA_PEM", "ca.crt")],
            _ =>
            [
                ("AZURE_STORAGE_KEY", "accountKey"), ("AZURE_STORAGE_SAS_TOKEN", "sasToken"),
                ("AZURE_CA_PEM", "ca.crt"),
            ],
        };
        return variables.Select(each => SecretVariable.Of(each.Name, secret, each.Key));
    }

    private void MountClaim(JsonNode spec, JsonNode container)
    {
        string claim = Store.Text(StoreField.ClaimName);
        if (spec.Items("volumes").Any(each => claim != "" && each.Text("persistentVolumeClaim.claimName") == claim))
            return;

        // The pod does not need the archiver's own PVC, so it need not run on the archiver's node either.
        spec.RemoveAt("nodeName");
        List<JsonNode> mounts = [.. container.Items("volumeMounts").Where(each => each.Text("mountPath") != MountPath)];
        if (claim != "")
        {
            JsonObject volume = JsonPaths.Nest("persistentVolumeClaim.claimName", claim);
            volume["name"] = "source-archive";
            spec["volumes"] = JsonPaths.CopyOf([.. spec.Items("volumes"), volume]);
            mounts.Add(new JsonObject { ["name"] = "source-archive", ["mountPath"] = MountPath, ["readOnly"] = true });
        }

        container["volumeMounts"] = JsonPaths.CopyOf(mounts);
    }
}
