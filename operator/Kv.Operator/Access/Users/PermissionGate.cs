using Authpb;
using k8s.Models;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>Whether a cluster enforces the permissions of its users.</summary>
internal enum Enforcement
{
    On,

    /// <summary>The spec asks for authentication, which is not on yet.</summary>
    Coming,

    Off,
}

/// <summary>What a KvUser may have.</summary>
internal enum Entitlement
{
    Credentials,

    /// <summary>The user keeps the credentials that it has, although they allow more than it asks for. They are a
    /// password, which opens nothing while authentication is off, or come from a release that did not check.</summary>
    Tolerated,

    Nothing,

    /// <summary>The operator has issued certificates that now allow more than the user asks for.</summary>
    Withdrawal,
}

/// <summary>Keeps a KvUser from getting more than it asks for. Without authentication, any credentials give access to
/// all keys.</summary>
internal static class PermissionGate
{
    private const string NotEnforced = nameof(NotEnforced);

    public static Enforcement EnforcementOf(bool isEnabled, bool isWanted) => (isEnabled, isWanted) switch
    {
        (true, true) => Enforcement.On,
        (false, true) => Enforcement.Coming,
        _ => Enforcement.Off,
    };

    /// <param name="isAdmitted">Whether the user's Secret already lets a client connect. A password does not count if
    /// the cluster requires certificates, because the user would gain a certificate for all keys.</param>
    public static Entitlement Decide(
        V1KvUser user, Enforcement enforcement, bool isAdmitted, CertificateRegister register)
    {
        if (enforcement == Enforcement.On || AsksForAllKeys(user))
            return Entitlement.Credentials;
        CertificateRecord[] issued = register.Where(record => record.Holder == user.Uid());
        if (enforcement == Enforcement.Off && Array.Exists(issued, record => !record.IsTolerated))
            return Entitlement.Withdrawal;
        return isAdmitted || Array.Exists(issued, record => record.IsTolerated)
            ? Entitlement.Tolerated
            : Entitlement.Nothing;
    }

    /// <summary>Returns the phase and the message for a KvUser whose permissions are not enforced.</summary>
    public static UserProblemException Explain(Entitlement entitlement, Enforcement enforcement, ClusterLayout layout)
    {
        if (enforcement == Enforcement.Coming)
            return new(UserStatus.Pending, $"Authentication is not on yet in the cluster {layout.Name}.");
        string result = entitlement == Entitlement.Tolerated
            ? "the credentials in its Secret can read and write all keys"
            : "it gets no credentials";
        return new(
            NotEnforced,
            $"Nothing enforces this user's permissions, so {result}. Set spec.auth.enabled to true in the cluster " +
            $"{layout.Name}, or ask for all keys with the permission {{ prefix: \"\", access: ReadWrite }}.");
    }

    /// <summary>Returns why authentication must stay on although the spec turns it off; null if it may go off. Users
    /// with limited permissions would otherwise get all keys, or lose their certificates without warning.</summary>
    public static string? FindObstacleToDisabling(ClusterLayout layout, IReadOnlyList<V1KvUser> users)
    {
        const int NamedMax = 10;
        if (!RevocationPass.AppliesTo(layout))
            return null;
        string[] limited =
        [
            .. users.Where(user => user.Status.Username is not null && !AsksForAllKeys(user))
                .Select(user => user.Name()).Order(StringComparer.Ordinal).Take(NamedMax),
        ];
        return limited.Length == 0
            ? null
            : "Without authentication, KvUsers with limited permissions would get all keys. Delete them, or let them " +
                $"ask for all keys: {string.Join(", ", limited)}.";
    }

    // etcd writes the range of all keys as a zero byte at both ends.
    private static bool AsksForAllKeys(V1KvUser user) => Array.Exists(
        EtcdUser.PermissionsOf(user),
        permission => permission is { PermType: Permission.Types.Type.Readwrite, Key.Span: [0], RangeEnd.Span: [0] });
}
