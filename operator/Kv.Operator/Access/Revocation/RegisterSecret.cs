using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Access.Revocation;

/// <summary>Loads and saves a cluster's <see cref="CertificateRegister"/>. The Secret is created with the first record.
/// Like the CA's Secret, it is also owned by the cluster's claims, so that it lasts as long as the data.</summary>
internal sealed class RegisterSecret(IKubernetesClient client, ClusterLayout layout)
{
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;
    private V1Secret? _found;
    private SalvagedList? _salvaged;
    private string? _sourceCopy;
    private long _savedVersion;

    public CertificateRegister Register { get; } = new() { IsOfStandby = layout.IsStandby };

    /// <summary>The cluster's claims, which become owners of the Secret.</summary>
    public IReadOnlyList<V1PersistentVolumeClaim> Claims { get; init; } = [];

    public bool Exists => _found is not null;

    /// <summary>Whether the Secret is damaged, or is missing although the members have a list with entries.</summary>
    public bool WasLost { get; private set; }

    public string Name => layout.Name + Names.IssuedCertificatesSuffix;

    /// <summary>Reads the register, without the certificates that have expired.</summary>
    /// <param name="inForce">The revocation lists that the members have. They are kept if the register is lost.</param>
    public async Task LoadAsync(IEnumerable<string> inForce, DateTimeOffset now, CancellationToken cancellationToken)
    {
        await LoadOwnAsync(inForce, now, cancellationToken);
        if (layout.IsStandby || layout.Spec.Standby is not null)
            await AddSourceAsync(now, cancellationToken);
    }

    /// <summary>Returns the file for the members. If not all revocations fit, it has the latest.</summary>
    public string ListAt(DateTimeOffset now) => MembersList.Of(Register, _salvaged?.Pem, layout.Uid, now).Pem;

    public bool IsOverfull(DateTimeOffset now) => !MembersList.Of(Register, _salvaged?.Pem, layout.Uid, now).IsComplete;

    /// <summary>Stores the changes of the register. Concurrent callers share their writes.</summary>
    /// <exception cref="BlockedException">A Secret with the register's name belongs to something else.</exception>
    public Task SaveAsync(CancellationToken cancellationToken)
    {
        lock (_lock)
            return _writing = WriteAfterAsync(_writing, cancellationToken);
    }

    private async Task LoadOwnAsync(IEnumerable<string> inForce, DateTimeOffset now, CancellationToken token)
    {
        _found = await client.GetAsync<V1Secret>(Name, layout.Namespace, token);
        if (StoredRegister.Read(_found) is not { } stored)
        {
            string? list = inForce.Where(each => each != RevocationList.Empty).MaxBy(each => each.Length);
            _salvaged = list is null ? null : new SalvagedList(list, now + AuthorityPlan.LeafLife);
            WasLost = list is not null || (_found is not null && layout.IsNamedIn(_found));
            _savedVersion = WasLost ? -1 : 0;
            return;
        }

        // A Secret without owners was restored by a backup tool, which has also given the KvUsers new UIDs.
        bool isRestored = _found!.OwnerReferences() is not { Count: > 0 };
        foreach (CertificateRecord record in stored.Certificates.Where(each => each.ExpiresAt > now))
            Register.Add(isRestored ? Unclaimed(record) : record);
        Array.ForEach(stored.Users ?? [], Register.Add);
        _sourceCopy = stored.SourceCopy;
        _salvaged = stored.Salvaged?.Until > now ? stored.Salvaged : null;
        _savedVersion = -1;
    }

    /// <summary>Adds the source's register, if the plugin has copied it to this standby. The two sites share a CA, so
    /// each certificate works at both. A copy is added only once, because it must not undo a later revocation.
    /// </summary>
    private async Task AddSourceAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        V1Secret? copy = await client.GetAsync<V1Secret>(
            layout.Name + Names.SourceCertificatesSuffix, layout.Namespace, cancellationToken);
        string? fingerprint = copy?.Fingerprint(salt: "");
        if (fingerprint == _sourceCopy || StoredRegister.Read(copy) is not { } stored)
            return;

        (_sourceCopy, _savedVersion) = (fingerprint, -1);
        HashSet<string> copied = [.. stored.Certificates.Select(record => record.Serial)];
        Register.Forget(record => record.IsProvisional && copied.Contains(record.Serial));
        foreach (CertificateRecord record in stored.Certificates.Where(each => each.ExpiresAt > now))
            Register.Add(Unclaimed(record) with { IsFromSource = true, Supersedes = false, IsProvisional = false });
        Array.ForEach(stored.Users ?? [], Register.Add);
        if (stored.Salvaged?.Until > now)
            _salvaged ??= stored.Salvaged;
    }

    private static CertificateRecord Unclaimed(CertificateRecord record) =>
        record.Holder == CertificateRecord.ClusterSpec ? record : record with { Holder = null };

    private async Task WriteAfterAsync(Task earlier, CancellationToken cancellationToken)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long version = Register.Version;
        if (version == _savedVersion)
            return;
        if (_found is not null && !layout.IsNamedIn(_found))
        {
            throw new BlockedException(
                BlockReason.ForeignObject,
                $"The Secret {Name} does not belong to this cluster, which needs that name. Delete the Secret.");
        }

        V1Secret wanted = Build();
        if (_found is null)
            _found = await client.CreateAsync(wanted, cancellationToken);
        else if (KubernetesJson.Serialize(_found) != KubernetesJson.Serialize(wanted))
            _found = await client.PatchAsync(_found, wanted, cancellationToken);
        _savedVersion = version;
    }

    private V1Secret Build()
    {
        V1Secret secret = _found is null ? TlsSecrets.Build(layout, Name, []) : KubernetesJson.Clone(_found);
        var stored = new StoredRegister(Register.Records, _salvaged)
        {
            Users = Register.RevokedUsers,
            SourceCopy = _sourceCopy,
        };
        secret.Data = new Dictionary<string, byte[]> { [StoredRegister.Key] = stored.ToBytes() };
        secret.SetAnnotation(Names.ClusterUid, layout.Uid);
        secret.Metadata.OwnerReferences = DataOwners.Of(layout, Claims);
        return secret;
    }
}
