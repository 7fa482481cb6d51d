namespace Kv.Client.Tls;

/// <summary>The object IDs of certificate extensions (RFC 5280 §4.2).</summary>
internal static class ExtensionIds
{
    public const string SubjectKeyId = "2.5.29.14";
    public const string AlternativeNames = "2.5.29.17";
    public const string NameConstraints = "2.5.29.30";
    public const string DistributionPoints = "2.5.29.31";
    public const string Policies = "2.5.29.32";
    public const string PolicyMappings = "2.5.29.33";
    public const string AuthorityKeyId = "2.5.29.35";
    public const string PolicyConstraints = "2.5.29.36";
    public const string InhibitAnyPolicy = "2.5.29.54";
    public const string AuthorityAccess = "1.3.6.1.5.5.7.1.1";
}
