using System.Globalization;
using System.Net;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;

namespace Kv.Operator.Hosting.CommandLine;

/// <summary>Command-line options. Each flag has an environment variable, such as <c>KV_OPERATOR_HEALTH_ADDRESS</c> for
/// <c>--health-address</c>. Flags take precedence.</summary>
public sealed record OperatorOptions
{
    private const string Prefix = "KV_OPERATOR_";

    private const string Usage =
        """
        kv-operator manages KvCluster, KvSnapshot, KvRestore and KvUser resources in Kubernetes.

        Usage:
          kv-operator [flags]                    Run the operator.
          kv-operator crds [FOLDER]              Print the CRDs, or write them to FOLDER.
          kv-operator schedule CRON [TIME-ZONE]  Print the next three run times of a snapshot schedule.
          kv-operator probe URL                  Check a health endpoint; exit with 0 if it is healthy.
          kv-operator --version                  Print the release number.

        Every flag takes a value. It can also be set by an environment variable, such as KV_OPERATOR_LOG_FORMAT.

        Flags of kv-operator:
        """;

    /// <summary>The namespaces that the operator watches. An empty list means all namespaces.</summary>
    public IReadOnlyList<string> Namespaces { get; init; } = [];

    public IPEndPoint HealthAddress { get; init; } = new(IPAddress.Any, 8081);

    public IPEndPoint MetricsAddress { get; init; } = new(IPAddress.Any, 8080);

    /// <summary>Whether to serve the HTML status page on the metrics address.</summary>
    public bool HasStatusPage { get; init; } = true;

    public bool ElectsLeader { get; init; } = true;

    /// <summary>The namespace of the leader election Lease. An empty string means the operator's own
    /// namespace.</summary>
    public string LeaseNamespace { get; init; } = "";

    /// <summary>The path of the kubeconfig. An empty string means the default kubeconfig or the in-cluster
    /// configuration.</summary>
    public string KubeConfig { get; init; } = "";

    public int Workers { get; init; } = 32;

    public double QueriesPerSecond { get; init; } = 50;

    public int Burst { get; init; } = 100;

    public bool LogsJson { get; init; } = true;

    /// <summary>A rolling update stops if an updated pod is not healthy within this time.</summary>
    public TimeSpan RollDeadline { get; init; } = new PlanTimeouts().RollDeadline;

    /// <summary>The delay between the steps of a CA rotation. The delay must be long enough for every process to reload
    /// its certificates.</summary>
    public TimeSpan TrustSettling { get; init; } = AuthorityPlan.DefaultSettling;

    public OperatorDefaults Defaults { get; init; } = new();

    public static string Help { get; } = string.Join(
        '\n', Table.Select(flag => $"  --{flag.Name,-22} {flag.Text}").Prepend(Usage)) + "\n";

    private static (string Name, string Text, Func<OperatorOptions, string, OperatorOptions> Set)[] Table =>
    [
        ("namespaces", "Comma-separated namespaces to watch (default: all).", (options, text) => options with
        {
            Namespaces = Items(text),
        }),
        ("health-address", "Listen address for /healthz and /readyz (default: 0.0.0.0:8081).",
            (options, text) => options with { HealthAddress = IPEndPoint.Parse(text) }),
        ("metrics-address", "Listen address for /metrics (default: 0.0.0.0:8080).",
            (options, text) => options with { MetricsAddress = IPEndPoint.Parse(text) }),
        ("status-page", "Serve the status page at / on the metrics port, to port forwards only (default: true).",
            (options, text) => options with { HasStatusPage = bool.Parse(text) }),
        ("leader-elect", "Use leader election, so that only one replica is active (default: true).",
            (options, text) => options with { ElectsLeader = bool.Parse(text) }),
        ("lease-namespace", "Namespace of the leader election Lease (default: the operator's namespace).",
            (options, text) => options with { LeaseNamespace = text }),
        ("kubeconfig", "Path to a kubeconfig (default: $KUBECONFIG, ~/.kube/config or the pod's service account).",
            (options, text) => options with { KubeConfig = text }),
        ("workers", "Number of clusters reconciled concurrently (default: 32).",
            (options, text) => options with { Workers = Number(text, 1, 256) }),
        ("qps", "Maximum sustained requests per second to the API server (default: 50).",
            (options, text) => options with { QueriesPerSecond = Number(text, 1, 10_000) }),
        ("burst", "Maximum burst of requests to the API server (default: 100).",
            (options, text) => options with { Burst = Number(text, 1, 10_000) }),
        ("log-format", "Log format: json or text (default: json).", (options, text) => options with
        {
            LogsJson = text switch { "json" => true, "text" => false, _ => throw new FormatException() },
        }),
        ("roll-deadline", "Seconds an updated pod may stay unhealthy before RolloutStalled is reported (default: 600).",
            (options, text) => options with { RollDeadline = TimeSpan.FromSeconds(Number(text, 1, 86_400)) }),
        ("trust-settling", "Seconds to wait between the steps of a CA rotation or TLS change (default: 300).",
            (options, text) => options with { TrustSettling = TimeSpan.FromSeconds(Number(text, 1, 86_400)) }),
        ("image-repository", "Repository of the kv-node image, without a tag.",
            (options, text) => options with { Defaults = options.Defaults with { ImageRepository = text } }),
        ("pull-default-image", "If false, nodes never pull kvoperator/kv-node from Docker Hub (default: true).",
            (options, text) => options with
            {
                Defaults = options.Defaults with { PullsDefaultImage = bool.Parse(text) },
            }),
        ("image-pull-secrets", "Comma-separated pull secrets for clusters that do not set spec.imagePullSecrets.",
            (options, text) => options with { Defaults = options.Defaults with { ImagePullSecrets = Items(text) } }),
        ("default-version", "kv-node release for new clusters that set neither spec.version nor spec.image.",
            (options, text) => options with { Defaults = options.Defaults with { DefaultVersion = text } }),
        ("cluster-domain", "DNS domain of the Kubernetes cluster (default: cluster.local).",
            (options, text) => options with { Defaults = options.Defaults with { ClusterDomain = text } }),
        ("adoption-ranges", "Comma-separated CIDR ranges for adopting etcd, or none (default: the same namespace).",
            (options, text) => options with
            {
                Defaults = options.Defaults with { AdoptionRanges = AddressRanges.Parse(text) },
            }),
        ("allow-host-access", "Let clusters have privileged containers, host paths and host ports (default: false).",
            (options, text) => options with
            {
                Defaults = options.Defaults with { AllowsHostAccess = bool.Parse(text) },
            }),
        ("member-address", "Address that members listen on; a change restarts them one by one (default: 0.0.0.0).",
            (options, text) => options with { Defaults = options.Defaults with { MemberAddress = text } }),
    ];

    /// <summary>Reads the options from the environment variables and then from the arguments, so that a flag overrides
    /// its variable. Every unknown flag and invalid value is reported in <paramref name="problems"/>, instead of only
    /// the first.</summary>
    public static OperatorOptions Parse(
        IReadOnlyList<string> arguments, Func<string, string?> environment, out IReadOnlyList<string> problems)
    {
        var found = new List<string>();
        var options = new OperatorOptions();
        foreach ((string name, _, Func<OperatorOptions, string, OperatorOptions> set) in Table)
        {
            string variable = Prefix + name.ToUpperInvariant().Replace('-', '_');
            if (environment(variable) is { } value)
                options = Apply(options, variable, value, set, found);
        }

        for (int index = 0; index < arguments.Count; index++)
        {
            string[] parts = arguments[index].Split('=', 2);
            string name = parts[0].TrimStart('-');
            var flag = Table.FirstOrDefault(flag => flag.Name == name && parts[0].StartsWith('-'));
            if (flag.Set is null)
                found.Add($"Unknown flag {parts[0]}.");
            else if (parts.Length == 2)
                options = Apply(options, parts[0], parts[1], flag.Set, found);
            else if (index + 1 < arguments.Count)
                options = Apply(options, parts[0], arguments[++index], flag.Set, found);
            else
                found.Add($"The flag {parts[0]} needs a value.");
        }

        problems = found;
        return options;
    }

    /// <summary>Returns the options with one value set. If the value is invalid, adds a message to the problems and
    /// returns the options unchanged.</summary>
    private static OperatorOptions Apply(
        OperatorOptions options,
        string name,
        string value,
        Func<OperatorOptions, string, OperatorOptions> set,
        List<string> problems)
    {
        try
        {
            return set(options, value);
        }
        catch (FormatException)
        {
            problems.Add($"Invalid value '{value}' for {name}.");
            return options;
        }
    }

    private static string[] Items(string text) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static int Number(string text, int minimum, int maximum) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out int number) && number >= minimum && number <= maximum
            ? number
            : throw new FormatException();
}
