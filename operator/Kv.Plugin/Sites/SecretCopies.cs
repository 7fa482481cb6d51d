using System.Text;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using static Kv.Plugin.Sites.SpecReferences;

namespace Kv.Plugin.Sites;

/// <summary>Lists the Secrets and ConfigMaps that a standby needs from its source's site.</summary>
/// <param name="spec">The standby's spec. This class writes the names of the Secrets for the source's archive into its
/// spec.standby.</param>
internal sealed class SecretCopies(SiteReader sites, ClusterView source, string name, JsonObject spec)
{
    private const string Credentials = "reads the source's archive";
    private const string Identity = "the private key of the backups";

    private readonly List<ObjectCopy> _copies = [];

    /// <summary>Compares the objects of both sites, and returns an entry for each object that the standby
    /// needs.</summary>
    /// <param name="mayRename">Whether a copy may get another name than the spec has. This is false for an existing
    /// standby that goes on reading the same archive.</param>
    /// <param name="credentials">The Secret with which the standby reads the source's archive. It is null if the user
    /// has named none.</param>
    public async Task<IReadOnlyList<ObjectCopy>> ListAsync(bool mayRename, string? credentials)
    {
        await AddCredentialsAsync(mayRename, credentials);
        await AddIdentityAsync(mayRename);
        await AddAuthorityAsync();
        await AddRootLoginAsync();
        if (await CompareIssuedCertificatesAsync(sites, source.Name, name) is { } issued)
            _copies.Add(issued);
        foreach (string user in UsersWithOwnCertificates())
        {
            (string original, string copy) = ($"{source.Name}-user-{user}-tls", $"{name}-user-{user}-tls");
            _copies.Add(await sites.CompareAsync(Secret, original, copy, $"the certificate of {user}"));
        }

        string ofBucket =
            Destinations.StoreOf(ClusterView.ArchiveDestinationIn(spec)).Text(StoreField.CredentialsSecret);
        foreach ((string kind, string named) in Of(spec).Where(each => each.Kind is Secret or ConfigMap))
        {
            if (_copies.Exists(each => each.Kind == kind && each.Name == named))
                continue;
            ObjectCopy copy = await sites.CompareAsync(kind, named, named, "named in the spec");
            _copies.Add(kind == Secret && named == ofBucket ? AsOwnCredentials(copy) : copy);
        }

        return _copies;
    }

    /// <summary>Prepares the copy of the source's record of issued and revoked certificates; null if it has none. The
    /// standby's operator adds the copy to its own record, so a newer copy can simply replace an older one.</summary>
    public static async Task<ObjectCopy?> CompareIssuedCertificatesAsync(
        SiteReader sites, string source, string standby)
    {
        if (await sites.ReadOriginalAsync(Secret, source + Names.IssuedCertificatesSuffix) is not { } original)
            return null;
        ObjectCopy copy = await sites.CompareAsync(
            Secret,
            original,
            standby + Names.SourceCertificatesSuffix,
            "keeps revoked certificates out",
            Names.CertificateRegisterKey);

        // An unchanged record is written too, with a new time. That shows the standby that the source's certificates
        // still work, even if the standby has revoked their user in the meantime.
        copy.Manifest!["data"]!["copied-at"] =
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"{DateTimeOffset.UtcNow:O}"));
        return copy with
        {
            State = copy.State == CopyState.Differs ? CopyState.ToCreate : copy.State,
            Replaces = copy.State != CopyState.ToCreate,
        };
    }

    // The Secret for a site's own bucket is expected to differ between the sites, so a difference is not reported.
    private static ObjectCopy AsOwnCredentials(ObjectCopy copy) => copy with
    {
        State = copy.State == CopyState.Differs ? CopyState.Exists : copy.State,
        Purpose = "writes this site's backups",
        IsRequired = true,
    };

    private async Task AddCredentialsAsync(bool mayRename, string? given)
    {
        JsonObject? store = Destinations.StoreOf(spec.At(SpecField.StandbyDestination));
        string original = Destinations.StoreOf(source.ArchiveDestination).Text(StoreField.CredentialsSecret);
        if (mayRename && given is not null)
            store?[StoreField.CredentialsSecret] = given;
        if (store.Text(StoreField.CredentialsSecret) is not { Length: > 0 } wanted)
            return;

        // The source's credentials are copied only under their original name or under the spare name. A Secret that a
        // person has chosen for this site is never filled with them.
        string spare = $"{name}-source-credentials";
        bool hasNameOfCopy = wanted == original || wanted == spare;
        bool mayCopy = given is null && original != "" && hasNameOfCopy;
        ObjectCopy copy = mayCopy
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

        // If the source has a private key, the key is always copied, because older files may be encrypted even if new
        // files are not.
        bool isEncrypted = source.ArchiveDestination.At(DestinationField.Encryption) is not null;
        if (copy.State == CopyState.Missing && !isEncrypted)
            return;
        if (mayRename)
            spec.SetAt(SpecField.StandbyIdentitySecret, copy.Name);
        _copies.Add(copy with { IsRequired = isEncrypted });
    }

    /// <summary>Compares the source's Secret with the standby's Secret of the wanted name. Two sites often use one name
    /// for different Secrets, and in that case the copy gets the spare name instead.</summary>
    private async Task<ObjectCopy> CompareAsync(string original, string wanted, string spare, string purpose)
    {
        ObjectCopy copy = await sites.CompareAsync(Secret, original, wanted, purpose);
        return copy.State == CopyState.Differs && spare != wanted
            ? await sites.CompareAsync(Secret, original, spare, purpose)
            : copy;
    }

    // Copies the CA that the operator has generated for the source. The standby's operator adopts a CA Secret that has
    // the standby's labels, the annotations of another KvCluster, and no owner.
    private async Task AddAuthorityAsync()
    {
        if (!SecuritySections.UsesIssuer(spec, nameof(CertificateIssuer.Operator)))
            return;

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

        _copies.Add(copy with { IsIdentity = true });
    }

    // The standby's data has the user root with the password that the source's operator has generated. That password is
    // only in a Secret at the source's site, so it would be lost together with that site.
    private async Task AddRootLoginAsync()
    {
        if (await sites.ReadOriginalAsync(Secret, $"{source.Name}-root-login") is not { } original)
            return;
        ObjectCopy copy = await sites.CompareAsync(Secret, original, $"{name}-root-login", "the password of root");
        _copies.Add(copy with { IsIdentity = true });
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
