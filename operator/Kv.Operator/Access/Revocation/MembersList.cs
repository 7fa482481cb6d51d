using System.Security.Cryptography.X509Certificates;
using Kv.Client.Tls;

namespace Kv.Operator.Access.Revocation;

/// <summary>The file that the members get from a <see cref="CertificateRegister"/>. It has the revoked certificates
/// that this site knows, and then the revoked users, which stand for the certificates of other sites.</summary>
/// <param name="IsComplete">False if the oldest revocations did not fit.</param>
internal sealed record MembersList(string Pem, bool IsComplete)
{
    /// <summary>A user, or a certificate that is spared, takes half as much room as a revoked certificate.</summary>
    public const int UsersMax = 2 * RevocationList.EntriesMax;

    /// <param name="salvaged">The list from before the register was lost, which stays in force; otherwise null.</param>
    public static MembersList Of(CertificateRegister register, string? salvaged, string clusterUid, DateTimeOffset now)
    {
        int room = Math.Max(0, RevocationList.EntriesMax - ((salvaged?.Length ?? 0) / RevocationList.EntryLength));
        ILookup<bool, CertificateRecord> byRevocation = register.Records.ToLookup(record => record.RevokedAt <= now);
        CertificateRecord[] revoked = [.. byRevocation[true].OrderByDescending(record => record.RevokedAt)];
        string pem = salvaged + RevocationList.Of(revoked.Take(room));

        // A working certificate from another site is spared, because that site has issued it to the present user.
        string site = UserSerials.TagOfSite(clusterUid);
        var foreign = byRevocation[false].Where(record => UserSerials.TagsIn(record.Serial).Site != site)
            .ToLookup(record => (record.Issuer, record.User), record => record.Serial);
        int roomLeft = 2 * (room - revoked.Length);
        List<(string Tag, DateTimeOffset Time)> users = [];
        List<string> spared = [];
        foreach (RevokedUser user in register.RevokedUsers.Where(each => each.At <= now))
        {
            roomLeft -= 1 + foreign[(user.Issuer, user.User)].Count();
            if (roomLeft < 0)
                break;
            var issuer = new X500DistinguishedName(Convert.FromBase64String(user.Issuer));
            users.Add((UserSerials.TagOfUser(issuer, user.User), user.IsGone ? DateTimeOffset.MaxValue : user.At));
            spared.AddRange(foreign[(user.Issuer, user.User)]);
        }

        // The users in a salvaged list must not affect this site's certificates either, even after its UID has changed.
        if (users.Count > 0 || salvaged is not null)
            pem += RevokedUsers.Write(site, users, spared);
        return new MembersList(pem, IsComplete: roomLeft >= 0);
    }
}
