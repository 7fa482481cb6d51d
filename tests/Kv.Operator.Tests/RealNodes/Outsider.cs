using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using static System.StringComparison;
using Kubectl = Kv.Operator.Tests.Programs.Kubectl;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>A pod without credentials in a namespace of its own. It calls every route on every port that the members,
/// archivers, standbys and operators of the test cluster declare. Write <see cref="Key"/> before it starts.</summary>
internal sealed class Outsider(Kubectl kubectl)
{
    public const string Key = $"/{KeyPart}/{KeyPart}/1";
    public const string Value = "canary-value";

    private const string KeyPart = "canary-key";

    // The gRPC requests are an empty message, and a range over all keys.
    private const string Script = """
        cd /tmp
        printf '\0\0\0\0\0' > empty
        printf '\0\0\0\0\6\12\1\0\22\1\0' > all
        ask() {
          curl -sk --no-progress-meter --noproxy '*' -m 4 --parallel --parallel-immediate \
            -w '\nanswered %{http_code} %{url}\n' "$@"
        }
        try() {
          pages=,events,status,startup,metrics,health,healthz,livez,readyz,version
          pages+=,debug/vars,debug/pprof/,debug/requests
          ask "$1/{$pages,members,members/hashkv,leases,raft/probing,downgrade/enabled,v2/keys}"
          ask -d '{"key":"AA==","range_end":"AA=="}' "$1/v3/{kv/range,maintenance/snapshot,auth/user/list}"
          grpc=(--http2-prior-knowledge -H 'content-type: application/grpc' -H 'te: trailers')
          ask "${grpc[@]}" --data-binary @all "$1/etcdserverpb.KV/Range"
          ask "${grpc[@]}" --data-binary @empty "$1/etcdserverpb.Maintenance/Snapshot"
          ask "${grpc[@]}" --data-binary @empty "$1/kvoperator.StoreUsage/Prefixes"
        }
        for target in "$@"; do
          for scheme in http https; do
            try "$scheme://$target" | tr -cd '[:print:]\n' > "answer-$scheme-$target" &
          done
        done
        wait
        cat answer-*
        """;

    /// <summary>Fails the test if an answer has the key, the value, or a credential from the namespace's Secrets, or if
    /// a peer port or the status page answers.</summary>
    /// <returns>All answers. Each ends with a line such as <c>answered 200 http://10.0.0.7:2381/metrics</c>.</returns>
    public async Task<string> MustLearnNothingAsync(string space)
    {
        string[] members = await TargetsAsync(space, "kv-node,kv-snapshot");
        Assert.NotEmpty(members);
        string[] targets = [.. members, .. await TargetsAsync("kv-operator", "kv-operator")];

        string answers = await AskAsync(targets);

        Assert.All(targets, target => Assert.Contains($"://{target}/metrics\n", answers, Ordinal));
        Assert.DoesNotMatch(@"(?m)^answered 200 \S+:(2380/.*|8080/|8080/events)$", answers);
        string[] hidden = [KeyPart, Value, Base64Of(Key), Base64Of(Value), .. await CredentialsAsync(space)];
        Assert.All(hidden, text => Assert.DoesNotContain(text, answers, Ordinal));
        return answers;
    }

    private static string Base64Of(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private async Task<JsonNode[]> ListAsync(string space, params string[] query) =>
        JsonNode.Parse(await kubectl.RunAsync(["get", .. query, "--namespace", space, "-o", "json"])).Items("items");

    private async Task<string[]> TargetsAsync(string space, string programs) =>
    [
        .. from pod in await ListAsync(space, "pods", $"--selector=app.kubernetes.io/name in ({programs})")
           where pod.Text("status.phase") == "Running"
           from port in pod.Items("spec.containers").SelectMany(each => each.Items("ports"))
           select $"{pod.Text("status.podIP")}:{port.Number("containerPort")}",
    ];

    // A private key is represented by its second line of base64, because the first is much the same in all keys.
    private async Task<IEnumerable<string>> CredentialsAsync(string space) =>
        from secret in await ListAsync(space, "secrets")
        from entry in secret["data"]?.AsObject() ?? []
        where entry.Key.EndsWith("key", OrdinalIgnoreCase) || entry.Key is "password" or "identity"
        let lines = Encoding.UTF8.GetString(Convert.FromBase64String(entry.Value.Text())).Trim().Split('\n')
        let text = lines[Math.Min(2, lines.Length - 1)]
        where text.Length >= 12
        select text;

    // The nodes have no image with curl, so the pod borrows the host's programs.
    private async Task<string> AskAsync(string[] targets)
    {
        string space = $"outsider-{RandomNumberGenerator.GetHexString(6, lowercase: true)}";
        string[] command = ["bash", "-c", Script, "outsider", .. targets];
        await kubectl.RunAsync("create", "namespace", space);
        try
        {
            await kubectl.RunAsync("wait", "--for=create", "serviceaccount/default", "-n", space, "--timeout=1m");
            string pod = $$"""
                apiVersion: v1
                kind: Pod
                metadata: { name: outsider }
                spec:
                  restartPolicy: Never
                  automountServiceAccountToken: false
                  securityContext: { runAsUser: 65534 }
                  volumes: [{ name: usr, hostPath: { path: /usr } }, { name: tmp, emptyDir: {} }]
                  containers:
                    - name: main
                      image: localhost/pause:1
                      command: {{JsonSerializer.Serialize(command)}}
                      volumeMounts: [{ name: usr, mountPath: /usr, readOnly: true }, { name: tmp, mountPath: /tmp }]
                """;
            await kubectl.RunWithAsync(pod, "create", "-n", space, "-f", "-");
            await kubectl.RunAsync(
                "wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/outsider", "-n", space, "--timeout=100s");
            return await kubectl.RunAsync("logs", "outsider", "-n", space) + "\n";
        }
        finally
        {
            await kubectl.TryAsync(["delete", "namespace", space, "--wait=false"]);
        }
    }
}
