using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.ToolPods;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

[Quick]
public sealed class PullErrorTests
{
    private const string Cause = "its image private/a:1 cannot be pulled with the Secret login: 401 Unauthorized";

    [Theory]
    [InlineData("containerStatuses", MemberPod.Container)]
    [InlineData("containerStatuses", "sidecar")]
    [InlineData("initContainerStatuses", "restore")]
    public async Task A_member_names_the_image_and_the_pull_secret(string list, string container)
    {
        V1Pod pod = Refused(list, container);
        ObservedPod read = ObservedStateReader.Read(pod, "demo-0", "");

        ObservedPod explained = await new StartDelays().ExplainAsync(read, pod, null!, read.CreatedAt, default);

        Assert.Equal((Cause, Cause), (read.ProblemText, explained.ProblemText));
    }

    [Fact]
    public void An_archiver_names_the_image_and_the_pull_secret() => Assert.Equal(
        $"The pod demo cannot start (ErrImagePull): {Cause}.",
        ToolPodHealth.ProblemOf(Refused("containerStatuses", "archiver"), "archiver", "resources")?.Message);

    [Fact]
    public void A_Job_names_the_image_and_the_pull_secret()
    {
        var job = new V1Job { ApiVersion = "batch/v1", Kind = "Job", Metadata = new() { Name = "job", Uid = "job" } };

        var result = JobResult.Of([Refused("containerStatuses", SnapshotJob.Container)], job, []);

        Assert.Equal($"its pod cannot start (ErrImagePull): {Cause}", result.Problem);
    }

    private static V1Pod Refused(string list, string container) => KubernetesYaml.Deserialize<V1Pod>($$"""
        metadata: { name: demo, uid: pod, ownerReferences: [{ apiVersion: batch/v1, kind: Job, name: job, uid: job }] }
        spec: { imagePullSecrets: [{ name: login }], containers: [{ name: {{MemberPod.Container}} }] }
        status:
          {{list}}:
            - name: {{container}}
              image: private/a:1
              state: { waiting: { reason: ErrImagePull, message: 401 Unauthorized } }
        """);
}
