using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using static Kv.Plugin.Sites.SpecReferences;

namespace Kv.Plugin.Sites;

/// <summary>Lists the Secrets and ConfigMaps that a standby needs from its source's site.</summary>
/// <param name="spec">The standby's spec. Its spec.standby gets the names of the Secrets for the source's archive.
/// </param>
internal sealed class SecretCopies(SiteReader sites, ClusterView source, string name, JsonObject spec)
{
    private const string Credentials = "reads the source's archive";
    private const string Identity = "the private key of the backups";

    private readonly List<ObjectCopy> _copies = [];

    /// <param name="mayRename">False if spec.standby is in use already, and must stay as it is.</param>
    /// <param name="credentials">The Secret for the source's archive, if the user has named one.</param>
    public async Task<IReadOnlyList<ObjectCopy>> ListAsync(bool mayRename, string? credentials)
    {
        await AddCredentialsAsync(mayRename, credentials);
        await AddIdentityAsync(mayRename);
        await AddAuthorityAsync();
        foreach (string user in UsersWithOwnCertificates())
        {
            (string original, string copy) = ($"{source.Name}-user-{user}-tls", $"{name}-user-{user}-tls");
            _copies.Add(await sites.CompareAsync(Secret, original, copy, $"the certificate of {user}"));
        }

        string ofBucket = SiteBucket.StoreOf(ClusterView.ArchiveDestinationIn(spec)).Text(StoreField.CredentialsSecret);
        foreach ((string kind, string named) in Of(spec).Where(each => each.Kind is Secret or ConfigMap))
        {
            if (_copies.Exists(each => each.Kind == kind && each.Name == named))
                continue;
            ObjectCopy copy = await sites.CompareAsync(kind, named, named, "named in the spec");
            _copies.Add(kind == Secret && named == ofBucket ? AsOwnCredentials(copy) : copy);
        }

        return _copies;
    }

    // Each site is expected to have its own.
    private static ObjectCopy AsOwnCredentials(ObjectCopy copy) => copy with
    {
        State = copy.State == CopyState.Differs ? CopyState.Exists : copy.State,
        Purpose = "writes this site's backups",
        IsRequired = true,
    };

    private async Task AddCredentialsAsync(bool mayRename, string? given)
    {
        JsonObject? store = SiteBucket.StoreOf(spec.At(SpecField.StandbyDestination));
        string original = SiteBucket.StoreOf(source.ArchiveDestination).Text(StoreField.CredentialsSecret);
        if (mayRename && given is not null)
            store?[StoreField.CredentialsSecret] = given;
        if (store.Text(StoreField.CredentialsSecret) is not { Length: > 0 } wanted)
            return;

        // A Secret that a person has chosen for this site is never filled with the source's own credentials.
        string spare = $"{name}-source-credentials";
        ObjectCopy copy = given is null && original != "" && (wanted == original || wanted == spare)
            ? await CompareAsync(original, wanted, mayRename ? spare : wanted, Credentials)
            : await sites.CompareAsync(Secret, original: null, wanted, Credentials);
        store![StoreField.CredentialsSecret] = copy.Name;
        _copies.Add(copy with { IsRequired = true });
    }

    private async Task AddIdentityAsync(bool mayRename)
    {
        JsonNode? named = spec.At(mayRename ? SpecField.ArchiveIdentitySecret : SpecField.StandbyIdentitySecret);
        string wanted = named?.Text() ?? $"{name}-backup-identity";
        ObjectCopy copy = await CompareAsync(
            source.IdentitySecret, wanted, mayRename ? $"{name}-source-identity" : wanted, Identity);

        // A key that exists is always copied, because older files may be encrypted even if new ones are not.
        bool isEncrypted = source.ArchiveDestination.At(DestinationField.Encryption) is not null;
        if (copy.State == CopyState.Missing && !isEncrypted)
            return;
        if (mayRename)
            spec.SetAt(SpecField.StandbyIdentitySecret, copy.Name);
        _copies.Add(copy with { IsRequired = isEncrypted });
    }

    /// <summary>Two sites often use one name for different Secrets. The copy then gets the spare name.</summary>
    private async Task<ObjectCopy> CompareAsync(string original, string wanted, string spare, string purpose)
    {
        ObjectCopy copy = await sites.CompareAsync(Secret, original, wanted, purpose);
        return copy.State == CopyState.Differs && spare != wanted
            ? await sites.CompareAsync(Secret, original, spare, purpose)
            : copy;
    }

    // The operator adopts a CA that has its cluster's labels, the annotations of another KvCluster, and no owner.
    private async Task AddAuthorityAsync()
    {
        if (spec.Text(SpecField.TlsClientIssuer) != nameof(CertificateIssuer.Operator) &&
            spec.Text(SpecField.TlsPeerIssuer) != nameof(CertificateIssuer.Operator))
        {
            return;
        }

        JsonNode? original = await sites.ReadOriginalAsync(Secret, $"{source.Name}-ca");
        ObjectCopy copy = await sites.CompareAsync(Secret, original, $"{name}-ca", "lets clients trust both sites");
        if (original is not null && copy.Manifest?["metadata"] is { } metadata)
        {
            metadata["annotations"] = SiteReader.OwnAnnotationsOf(original);
            metadata["labels"] = new JsonObject
            {
                [Names.AppName] = Names.AppNameValue,
                [Names.AppInstance] = name,
                [Names.ManagedBy] = Names.FieldManager,
                [Names.Cluster] = name,
            };
        }

        _copies.Add(copy);
    }

    private IEnumerable<string> UsersWithOwnCertificates()
    {
        JsonNode? client = spec.At(SpecField.TlsClient);
        IEnumerable<string> users = client.Items(ClientTlsField.Users).Select(each => each.Text())
            .Append(client.Text(ClientTlsField.OperatorUser)).Append(client.Text(ClientTlsField.SnapshotUser));
        bool areSupplied = client.Text(ClientTlsField.Issuer) == nameof(CertificateIssuer.Secret);
        return areSupplied ? users.Where(each => each != "").Distinct() : [];
    }
}
