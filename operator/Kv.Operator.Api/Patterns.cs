namespace Kv.Operator.Api;

/// <summary>Validation patterns for CRD fields. The API server shows them to users in its error messages.</summary>
public static class Patterns
{
    /// <summary>A Kubernetes object name (RFC 1123 subdomain).</summary>
    public const string ObjectName = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$";

    /// <summary>The name of a KvCluster: a label that begins with a letter (RFC 1035).</summary>
    public const string ClusterName = "^[a-z]([-a-z0-9]*[a-z0-9])?$";

    /// <summary>A positive size, such as 512Mi or 10Gi.</summary>
    public const string Bytes =
        "^(0*[1-9][0-9]*(\\.[0-9]+)?|0+\\.[0-9]*[1-9][0-9]*)(Ki|Mi|Gi|Ti|k|M|G|T)?$";

    /// <summary>A host name with an optional leading wildcard, or an IPv4 or IPv6 address.</summary>
    public const string HostOrAddress =
        "^((\\*\\.)?[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?(\\.[a-zA-Z0-9]([-a-zA-Z0-9]*[a-zA-Z0-9])?)*" +
        "|[0-9a-fA-F:]*:[0-9a-fA-F:.]*)$";

    /// <summary>A duration in minutes, hours, days or weeks, such as 90m or 30d.</summary>
    public const string Span = "^[1-9][0-9]{0,5}[mhdw]$";

    /// <summary>A cron schedule of five fields, each a list of values, ranges and steps. The pattern accepts dates that
    /// do not exist, which the operator checks later.</summary>
    public const string Cron =
        $"^ *{CronMinute}(,{CronMinute})* +{CronHour}(,{CronHour})* +{CronDay}(,{CronDay})* " +
        $"+{CronMonth}(,{CronMonth})* +{CronWeekday}(,{CronWeekday})* *$";

    /// <summary>Finds a <c>..</c> segment, a URL-encoded dot or slash, or a line break or tab in a path.</summary>
    public const string MisleadingPath = @"(^|/)[.][.](/|$)|%2[eEfF]|[\n\r\t]";

    public const string MisleadingPathText = "cannot contain '..', '%2e', '%2f', tabs or line breaks";

    /// <summary>The CEL rule that a destination or location names exactly one PVC or bucket.</summary>
    public const string OneStore =
        "(has(self.persistentVolumeClaim) ? 1 : 0) + (has(self.s3) ? 1 : 0) + (has(self.gcs) ? 1 : 0) + " +
        "(has(self.azure) ? 1 : 0) == 1";

    /// <summary>A time with its zone (RFC 3339).</summary>
    public const string Time =
        "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,7})?(Z|[-+][0-9]{2}:[0-9]{2})$";

    public const string SecretKey = "^[-._a-zA-Z0-9]+$";

    public const string UserName = "^[a-zA-Z0-9][-._@a-zA-Z0-9]*$";

    public const string NoSpace = "^\\S+$";

    private const string CronStep = "(/[1-9][0-9]?)?";
    private const string CronMinute = "([*]|[0-5]?[0-9](-[0-5]?[0-9])?)" + CronStep;
    private const string CronHour = "([*]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)" + CronStep;
    private const string CronDay = "([*]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)" + CronStep;
    private const string CronMonth =
        "([*]|(0?[1-9]|1[0-2]|[A-Za-z]{3})(-(0?[1-9]|1[0-2]|[A-Za-z]{3}))?)" + CronStep;

    private const string CronWeekday = "([*]|([0-7]|[A-Za-z]{3})(-([0-7]|[A-Za-z]{3}))?)" + CronStep;
}
