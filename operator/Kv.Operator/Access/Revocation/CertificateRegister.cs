using System.Security.Cryptography.X509Certificates;
using Kv.Operator.Access.Certificates;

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
    private HashSet<RevokedUser> _revokedUsers = [];

    /// <summary>Whether the register is that of a standby, whose source still serves.</summary>
    public bool IsOfStandby { get; init; }

    /// <summary>A number that rises with each change.</summary>
    public long Version { get; private set; }

    /// <summary>All records, in a stable order.</summary>
    public CertificateRecord[] Records =>
        [.. Where(_ => true).OrderBy(record => record.Serial, StringComparer.Ordinal)];

    /// <summary>The revoked users, the latest first.</summary>
    public RevokedUser[] RevokedUsers
    {
        get
        {
            lock (_lock)
                return [.. _revokedUsers.OrderByDescending(each => (each.At, each.User, each.Issuer))];
        }
    }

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

    public void Add(RevokedUser user)
    {
        lock (_lock)
            Version += _revokedUsers.Add(user) ? 1 : 0;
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

    /// <summary>Revokes certificates, and with them those that other sites have issued to the same users.</summary>
    public void Revoke(Func<CertificateRecord, bool> condition, DateTimeOffset at)
    {
        lock (_lock)
        {
            foreach (CertificateRecord record in Where(condition))
            {
                bool worksAtSource = record.IsFromSource && (record.RevokedAt is null || record.IsProvisional);
                Put(Revoked(record, at) with { IsProvisional = IsOfStandby && worksAtSource });
                Add(new RevokedUser(record.Issuer, record.User, at));
            }
        }
    }

    /// <summary>Notes which revoked users have a working certificate again, and keeps only the latest revocation of
    /// each user. A user is forgotten once all certificates from before its revocation have expired.</summary>
    public void UpdateRevokedUsers(DateTimeOffset now)
    {
        lock (_lock)
        {
            HashSet<string> working = [.. Where(record => !(record.RevokedAt <= now)).Select(record => record.User)];
            RevokedUser Update(RevokedUser user) => (working.Contains(user.User), user.IsGone) switch
            {
                (true, true) => user with { IsGone = false, At = now },
                (false, false) when user.At <= now => user with { IsGone = true },
                _ => user,
            };

            IEnumerable<RevokedUser> updated = RevokedUsers
                .Where(user => user.At + AuthorityPlan.LeafLife > now).Select(Update).OrderByDescending(user => user.At)
                .DistinctBy(user => (user.Issuer, user.User, IsInForce: user.At <= now));

            // One more user than the members' list can hold shows that the list is incomplete.
            HashSet<RevokedUser> kept = [.. updated.Take(MembersList.UsersMax + 1)];
            Version += kept.SetEquals(_revokedUsers) ? 0 : 1;
            _revokedUsers = kept;
        }
    }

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
        if (Where(_ => true).Length + RevokedUsers.Length <= RevocationList.EntriesMax)
            return;
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(bundle);
        HashSet<string> trusted = [.. authorities.Select(each => Convert.ToBase64String(each.SubjectName.RawData))];
        foreach (X509Certificate2 each in authorities)
            each.Dispose();
        Forget(record => !trusted.Contains(record.Issuer));
        lock (_lock)
            Version += _revokedUsers.RemoveWhere(user => !trusted.Contains(user.Issuer));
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
