namespace Kv.Operator.Access.Revocation;

/// <summary>Says that a user's certificates were revoked, so that the members also refuse those that another site with
/// the same CA had issued by then. The property names are stored, so they must never change.</summary>
/// <param name="Issuer">The name of the CA, in DER and Base64.</param>
/// <param name="At">The time of the revocation, which may be in the future.</param>
internal sealed record RevokedUser(string Issuer, string User, DateTimeOffset At)
{
    /// <summary>Whether the user has no working certificate at this site. The members then also refuse what the other
    /// site issues later, because its KvUser may be deleted some time after this site's.</summary>
    public bool IsGone { get; init; }
}
