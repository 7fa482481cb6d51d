using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>Lists the KvUsers that a standby needs, and the Secrets with their passwords. The users of two sites are
/// matched by their names in etcd, because their KvUsers may have different names.</summary>
/// <param name="Copies">The objects to copy. Each password comes before its KvUser, because the operator would
/// otherwise generate another password.</param>
/// <param name="Surplus">The names of the standby's KvUsers that the source does not have.</param>
internal sealed record UserCopies(IReadOnlyList<ObjectCopy> Copies, IReadOnlyList<string> Surplus)
{
    private const string Kind = ResourceKinds.User;

    public static async Task<UserCopies> ListAsync(SiteReader sites, string source, string standby)
    {
        JsonNode[] atSource = await ReadAsync(sites.From);
        JsonNode[] originals = [.. atSource.Where(each => each.Text(UserField.Cluster) == source && !IsRefused(each))];
        JsonNode[] inNamespace = await ReadAsync(sites.To);
        JsonNode[] present = [.. inNamespace.Where(each => each.Text(UserField.Cluster) == standby)];
        List<ObjectCopy> copies = [];
        foreach (JsonNode original in originals)
        {
            JsonNode? match = Array.Find(present, each => UsernameOf(each) == UsernameOf(original));
            bool isTaken = inNamespace.Any(each => each.Name() == original.Name());
            JsonObject manifest = CopyOf(original, standby, sites.To.Namespace!, isTaken);
            if (await ComparePasswordAsync(sites, original, match ?? manifest) is { } password)
                copies.Add(password);

            CopyState state = Compare(original, match);
            string purpose = $"the permissions of {UsernameOf(original)}";
            copies.Add(new ObjectCopy(Kind, (match ?? manifest).Name(), state, purpose) { Manifest = manifest });
        }

        return new UserCopies(
            copies, [.. present.ExceptBy(originals.Select(UsernameOf), UsernameOf).Select(each => each.Name())]);
    }

    private static async Task<JsonNode[]> ReadAsync(Kubectl site) =>
    [
        .. (await site.GetAsync(ClusterView.Users)).Items("items")
            .Where(each => each.At("metadata.deletionTimestamp") is null),
    ];

    /// <summary>Whether the source's operator has refused a KvUser and never created the user. Such a KvUser is not
    /// copied, because the copy would make the two sites differ.</summary>
    private static bool IsRefused(JsonNode user)
    {
        bool wasCreated = user.At(UserField.CreatedUsername) is not null;
        bool isAcceptable = user.Text(UserField.Phase) is "" or UserPhases.Pending or UserPhases.Ready;
        return !wasCreated && !isAcceptable;
    }

    private static CopyState Compare(JsonNode original, JsonNode? atStandby)
    {
        if (atStandby is null)
            return CopyState.ToCreate;
        bool isSame = JsonNode.DeepEquals(atStandby.At(UserField.Permissions), original.At(UserField.Permissions));
        return isSame ? CopyState.Exists : CopyState.Differs;
    }

    private static string UsernameOf(JsonNode user) => user.At(UserField.Username)?.Text() ?? user.Name();

    private static string SecretOf(JsonNode user) => user.At(UserField.SecretName)?.Text() ?? user.Name();

    /// <summary>Builds the manifest of a KvUser's copy for the standby.</summary>
    /// <param name="isTaken">Whether the standby's namespace already has a KvUser of the original's name, for example
    /// because both clusters are in that namespace. The copy then gets another name.</param>
    private static JsonObject CopyOf(JsonNode original, string standby, string @namespace, bool isTaken)
    {
        string prefix = $"{original.Text(UserField.Cluster)}-";
        string Rename(string name) => !isTaken ? name
            : $"{standby}-{(name.StartsWith(prefix, StringComparison.Ordinal) ? name[prefix.Length..] : name)}";

        JsonNode spec = original["spec"]!.DeepClone();
        spec[UserSpecField.Cluster] = standby;
        if (isTaken)
            spec[UserSpecField.Username] = UsernameOf(original);
        if (spec.At(UserSpecField.SecretName) is { } secret)
            spec.SetAt(UserSpecField.SecretName, Rename(secret.Text()));
        JsonObject manifest =
            ObjectCopy.ManifestOf(ResourceKinds.ApiVersion, Kind, Rename(original.Name()), @namespace);
        manifest["spec"] = spec;
        return manifest;
    }

    /// <summary>Prepares the copy of a user's password Secret. Returns null for a user without a password. A
    /// certificate needs no copy, because the standby's operator issues one from the CA that both sites
    /// share.</summary>
    private static async Task<ObjectCopy?> ComparePasswordAsync(SiteReader sites, JsonNode original, JsonNode user)
    {
        SiteReader ofSecrets = sites.In(original.At(UserField.SecretNamespaceName)?.Text());
        if (await ofSecrets.ReadOriginalAsync(SpecReferences.Secret, SecretOf(original)) is not { } secret)
            return null;
        JsonObject annotations = SiteReader.OwnAnnotationsOf(secret);
        if (annotations[Names.PasswordKey]?.Text() is not { } key)
            return null;

        ObjectCopy copy = await ofSecrets.CompareAsync(
            SpecReferences.Secret, secret, SecretOf(user), $"the password of {UsernameOf(user)}", key);

        // These annotations must name the standby's KvUser and namespace. If they kept the source's values, the
        // operator would take the Secret for a backup tool's copy, and would empty it.
        annotations[Names.User] = $"{sites.To.Namespace}/{user.Name()}";
        annotations[Names.WrittenIn] = ofSecrets.To.Namespace;
        JsonNode metadata = copy.Manifest!["metadata"]!;
        metadata["annotations"] = annotations;
        metadata["labels"] = new JsonObject { [Names.ManagedBy] = Names.FieldManager };
        return copy with { IsIdentity = true };
    }
}
