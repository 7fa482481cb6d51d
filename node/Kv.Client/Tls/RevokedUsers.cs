using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Client.Tls;

/// <summary>Revokes the certificates that other sites have issued to a user (<see cref="UserSerials"/>). The operator
/// appends this PEM block to the members' revocation lists, and etcd and earlier members ignore it. The certificates of
/// the operator's own site are exempt, because the operator knows them and lists their serial numbers.
/// <code>
///   SEQUENCE { ownSite  OCTET STRING,
///              users    SEQUENCE OF SEQUENCE { tag OCTET STRING, unixTime INTEGER },
///              spared   SEQUENCE OF OCTET STRING }
/// </code></summary>
public sealed class RevokedUsers
{
    public const string Label = "KV REVOKED USERS";

    private readonly HashSet<string> _ownSites = [];
    private readonly Dictionary<string, long> _timeByUser = [];
    private readonly HashSet<string> _spared = [];

    /// <summary>Returns the block in PEM.</summary>
    /// <param name="users">Each user's tag, with a time. A certificate is revoked if it became valid no later than
    /// that. The operator backdates its certificates, which allows for a difference between the sites' clocks.</param>
    /// <param name="spared">The serial numbers that the block does not apply to.</param>
    public static string Write(
        string ownSite, IEnumerable<(string Tag, DateTimeOffset Time)> users, IEnumerable<string> spared)
    {
        ArgumentNullException.ThrowIfNull(users);
        ArgumentNullException.ThrowIfNull(spared);
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            writer.WriteOctetString(Convert.FromHexString(ownSite));
            using (writer.PushSequence())
            {
                foreach ((string tag, DateTimeOffset time) in users)
                {
                    using AsnWriter.Scope entry = writer.PushSequence();
                    writer.WriteOctetString(Convert.FromHexString(tag));
                    writer.WriteInteger(time.ToUnixTimeSeconds());
                }
            }

            using (writer.PushSequence())
            {
                foreach (string serial in spared)
                    writer.WriteOctetString(Convert.FromHexString(serial));
            }
        }

        return PemEncoding.WriteString(Label, writer.Encode()) + "\n";
    }

    /// <summary>Adds the contents of a block.</summary>
    /// <exception cref="AsnContentException">The block is malformed.</exception>
    public void Add(byte[] block)
    {
        AsnReader body = new AsnReader(block, AsnEncodingRules.DER).ReadSequence();
        _ownSites.Add(Convert.ToHexString(body.ReadOctetString()));
        AsnReader users = body.ReadSequence();
        while (users.HasData)
        {
            AsnReader entry = users.ReadSequence();
            string tag = Convert.ToHexString(entry.ReadOctetString());
            if (!entry.TryReadInt64(out long time))
                throw new AsnContentException("the time of a revoked user is out of range");
            _timeByUser[tag] = Math.Max(time, _timeByUser.GetValueOrDefault(tag));
        }

        AsnReader spared = body.ReadSequence();
        while (spared.HasData)
            _spared.Add(Convert.ToHexString(spared.ReadOctetString()));
    }

    public bool Contains(X509Certificate2 certificate)
    {
        ArgumentNullException.ThrowIfNull(certificate);
        if (_timeByUser.Count == 0)
            return false;
        (string user, string site) = UserSerials.TagsIn(certificate.SerialNumber);
        if (_ownSites.Contains(site) || _spared.Contains(certificate.SerialNumber))
            return false;

        // A certificate from a release before 11.0.0 has a random serial number, so only its name shows its user.
        if (CertificateNames.CommonName(certificate) is { Length: > 0 } name)
            user = UserSerials.TagOfUser(certificate.IssuerName, name);
        return _timeByUser.TryGetValue(user, out long time) &&
            new DateTimeOffset(certificate.NotBefore.ToUniversalTime()).ToUnixTimeSeconds() <= time;
    }
}
