using System.CommandLine;
using Kv.Plugin.Fields;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>The flags that name a new site's own bucket. Each flag sets one field of the bucket in the spec.</summary>
internal static class BucketOptions
{
    private static readonly Dictionary<string, Option<string?>> Fields = new()
    {
        [StoreField.Bucket] = Invocation.Text("--bucket", "the new site's own bucket; in Azure, ACCOUNT/CONTAINER"),
        [StoreField.Endpoint] = Invocation.Text("--endpoint", "that bucket's endpoint; default: the source's"),
        [StoreField.Region] = Invocation.Text("--region", "that bucket's region in S3; default: the source's"),
        [StoreField.KmsKeyId] = Invocation.Text("--kms-key", "that bucket's KMS key in S3; default: the source's"),
        [StoreField.CredentialsSecret] =
            Invocation.Text("--credentials-secret", "the new site's Secret for that bucket; default: the source's"),
    };

    public static IEnumerable<Option<string?>> All => Fields.Values;

    public static SiteBucket Read(Invocation run) => new(Fields
        .Where(each => run.Of(each.Value) is not null).ToDictionary(each => each.Key, each => run.Of(each.Value)!));
}
