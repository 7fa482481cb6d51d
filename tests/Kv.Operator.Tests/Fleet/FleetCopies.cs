using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using k8s.Models;
using Kv.Client;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Multiplies the first cluster's objects in the API server's own store, because forming a thousand clusters
/// would take half an hour. The copies lack only certificates for their own names, which the operator issues.</summary>
internal sealed class FleetCopies(Uri store) : IDisposable
{
    private static readonly FleetNames First = new(0);

    private readonly ClientChannel _channel = new(store);
    private StoredText[] _originals = [];

    public async Task ReadFirstAsync()
    {
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        _originals =
        [
            .. (await new KV.KVClient(_channel).RangeAsync(all)).Kvs
                .Select(each => new StoredText(each.Key.ToStringUtf8(), each.Value.ToStringUtf8()))
                .Where(each => each.Key.Contains(First.Namespace, StringComparison.Ordinal))
                .Where(each => !each.Key.Contains("/events/", StringComparison.Ordinal)),
        ];
    }

    public async Task CopyAsync(FleetNames copy)
    {
        Dictionary<string, string> words = WordsOf(copy);
        StoredText cluster = _originals.Single(each => each.Key.Contains("/kvclusters/", StringComparison.Ordinal));
        string[] hashes = TemplatesOf(Replace([cluster], words)[0]);
        foreach ((string original, string own) in TemplatesOf(cluster).Zip(hashes))
            words[original] = own;

        // The first cluster of a namespace brings the objects that all of them share.
        bool bringsNamespace = copy.Number % FleetNames.PerNamespace == 0;
        IEnumerable<StoredText> wanted = bringsNamespace ? _originals : _originals.Where(IsOfCluster);

        // The register lists the first cluster's certificates, which a copy would revoke.
        wanted = wanted.Where(each => !each.Key.EndsWith(Names.IssuedCertificatesSuffix, StringComparison.Ordinal));
        var puts = new TxnRequest { Success = { Replace(wanted, words).Select(each => each.ToPut()) } };
        await new KV.KVClient(_channel).TxnAsync(puts);
    }

    public void Dispose() => _channel.Dispose();

    private static bool IsOfCluster(StoredText each) => each.Key.Contains(First.Cluster, StringComparison.Ordinal);

    private static string[] TemplatesOf(StoredText cluster)
    {
        var layout = new ClusterLayout(KubernetesJson.Deserialize<V1KvCluster>(cluster.Json), new OperatorDefaults());
        return [MemberPod.HashOf(layout), ArchiverPod.Build(layout).GetAnnotation(Names.TemplateHash)];
    }

    private static StoredText[] Replace(IEnumerable<StoredText> objects, Dictionary<string, string> words)
    {
        var any = new Regex(string.Join('|', words.Keys.Select(Regex.Escape)));
        string InCopy(string text) => any.Replace(text, word => words[word.Value]);
        return [.. objects.Select(each => new StoredText(InCopy(each.Key), InPacked(InCopy(each.Json), InCopy)))];
    }

    /// <summary>Changes the compressed list of a cluster's snapshots in its Secret.</summary>
    private static string InPacked(string json, Func<string, string> change) =>
        Regex.Replace(json, """(?<=\.json\.gz":")[^"]+""", packed =>
        {
            byte[] list = PackedData.Unpack(Convert.FromBase64String(Regex.Unescape(packed.Value)));
            string changed = change(Encoding.UTF8.GetString(list));
            return Convert.ToBase64String(PackedData.Pack(Encoding.UTF8.GetBytes(changed)));
        });

    private Dictionary<string, string> WordsOf(FleetNames copy)
    {
        Dictionary<string, string> words = new()
        {
            [First.Cluster] = copy.Cluster,
            [First.Namespace] = copy.Namespace,
            [$"{First.ClusterId >> 8:x}"] = $"{copy.ClusterId >> 8:x}",
            [First.Archiver.ToString()] = copy.Archiver.ToString(),
        };
        for (int member = 0; member < 3; member++)
            words[First.NodeOf(member)] = copy.NodeOf(member);

        // The bucket's Secret keeps its UID, because the hashes in the status depend on it.
        foreach (StoredText original in _originals.Where(IsOfCluster))
            words[original.Uid] = Guid.NewGuid().ToString();
        return words;
    }

    private sealed record StoredText(string Key, string Json)
    {
        public string Uid => field ??= (string)JsonNode.Parse(Json)!["metadata"]!["uid"]!;

        public RequestOp ToPut() => new()
        {
            RequestPut = new() { Key = ByteString.CopyFromUtf8(Key), Value = ByteString.CopyFromUtf8(Json) },
        };
    }
}
