using System.ComponentModel;
using Kv.Kubernetes.Crds;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Api;

[ValidationRule(
    "self.prefix.matches('^[!-)+-~]*[/:._-]$')",
    "a prefix in spec.prefixQuotas must end with one of / : . _ - and be printable ASCII, without spaces or wildcards")]
public sealed class PrefixQuotaSpec : ApiModel
{
    private const string WholeSize = "^[1-9][0-9]{0,8}(k|Ki|[MGT]i?)$";

    [Required]
    [Length(1, 200)]
    [Description("Prefix of the keys, such as /tenant-a/.")]
    public string Prefix { get; set; } = "";

    [Required]
    [Pattern(WholeSize)]
    [Length(2, 11)]
    [Description(
        "Size of the present keys and values from which the prefix gets no new keys. A whole number with a unit, " +
        "such as 500Mi.")]
    public string Size { get; set; } = "";

    [Pattern(WholeSize)]
    [Length(2, 11)]
    [Description("The same for the revisions that wait for a compaction. Defaults to twice the size.")]
    public string? HistorySize { get; set; }

    [Default]
    [Description("Enforce refuses writes. Warn only logs and counts them.")]
    public QuotaMode Mode { get; set; } = QuotaMode.Enforce;
}

public enum QuotaMode
{
    Enforce,
    Warn,
}
