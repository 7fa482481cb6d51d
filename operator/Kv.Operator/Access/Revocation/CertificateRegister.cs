using System.Security.Cryptography.X509Certificates;

namespace Kv.Operator.Access.Revocation;

/// <summary>The unexpired client certificates that a cluster's CAs have issued to users, and which of them are revoked.
/// A certificate is recorded before it is handed out, because the deletion of its user leaves no other trace of it.
/// Thread-safe.</summary>
internal sealed class CertificateRegister
{
    /// <summary>The most certificates of one CA. The records of two CAs fit into a Secret, so that a CA rotation can
    /// empty a full register.</summary>
    public const int PerAuthorityMax = 6000;

    /// <summary>How long a certificate still works after its successor was written. Kubelets update mounted Secrets
    /// within 90 seconds.</summary>
    public static readonly TimeSpan Overlap = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, CertificateRecord> _bySerial = [];

    /// <summary>A number that rises with each change.</summary>
    public long Version { get; private set; }

    /// <summary>All records, in a stable order.</summary>
    public CertificateRecord[] Records =>
        [.. Where(_ => true).OrderBy(record => record.Serial, StringComparer.Ordinal)];

    public CertificateRecord[] Where(Func<CertificateRecord, bool> condition)
    {
        lock (_lock)
            return [.. _bySerial.Values.Where(condition)];
    }

    /// <summary>Whether the certificate is revoked, or will be after its overlap.</summary>
    public bool IsRevoked(CertificateRecord certificate)
    {
        lock (_lock)
            return _bySerial.GetValueOrDefault(certificate.Serial)?.RevokedAt is not null;
    }

    /// <summary>Adds a record. A certificate that is already known keeps its record, but takes over an earlier time of
    /// revocation.</summary>
    public void Add(CertificateRecord record)
    {
        lock (_lock)
            Put(_bySerial.TryGetValue(record.Serial, out var known) ? Revoked(known, record.RevokedAt) : record);
    }

    /// <summary>Adds the record of a new certificate, unless its CA has reached <see cref="PerAuthorityMax"/>.
    /// </summary>
    public bool TryAdd(CertificateRecord record)
    {
        lock (_lock)
        {
            if (_bySerial.Values.Count(each => each.Issuer == record.Issuer) >= PerAuthorityMax)
                return false;
            Put(record);
            return true;
        }
    }

    public void Change(Func<CertificateRecord, bool> condition, Func<CertificateRecord, CertificateRecord> change)
    {
        lock (_lock)
        {
            foreach (CertificateRecord record in Where(condition))
                Put(change(record));
        }
    }

    public void Revoke(Func<CertificateRecord, bool> condition, DateTimeOffset at) =>
        Change(condition, record => Revoked(record, at));

    /// <summary>Notes that a certificate is in its holder's Secret. If it supersedes the holder's other certificates,
    /// those are revoked after the <see cref="Overlap"/>.</summary>
    public void NoteDelivered(CertificateRecord certificate, DateTimeOffset now)
    {
        lock (_lock)
        {
            if (_bySerial.GetValueOrDefault(certificate.Serial) is not { Supersedes: true } delivered)
                return;
            Revoke(other => other.Holder == delivered.Holder && other.Serial != delivered.Serial, now + Overlap);
            Put(delivered with { Supersedes = false });
        }
    }

    public void Forget(Func<CertificateRecord, bool> condition)
    {
        lock (_lock)
        {
            foreach (CertificateRecord record in Where(condition))
            {
                _bySerial.Remove(record.Serial);
                Version++;
            }
        }
    }

    /// <summary>Makes room by forgetting the certificates of the CAs that the members no longer trust. A register with
    /// enough room keeps them until they expire, in case an old CA's Secret is restored.</summary>
    /// <param name="bundle">The trusted CAs, in PEM.</param>
    public void ForgetUntrusted(string bundle)
    {
        if (Where(_ => true).Length <= RevocationList.EntriesMax)
            return;
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(bundle);
        HashSet<string> trusted = [.. authorities.Select(each => Convert.ToBase64String(each.SubjectName.RawData))];
        foreach (X509Certificate2 each in authorities)
            each.Dispose();
        Forget(record => !trusted.Contains(record.Issuer));
    }

    private static CertificateRecord Revoked(CertificateRecord record, DateTimeOffset? at) =>
        at is null || record.RevokedAt <= at ? record : record with { RevokedAt = at };

    private void Put(CertificateRecord record)
    {
        if (_bySerial.GetValueOrDefault(record.Serial) == record)
            return;
        _bySerial[record.Serial] = record;
        Version++;
    }
}
