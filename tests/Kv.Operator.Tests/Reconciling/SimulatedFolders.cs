using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs the Jobs with which a new cluster reads its backup folders. A result that is no JSON is an error.
/// </summary>
public sealed class SimulatedFolders(MemoryApi api)
{
    public const string WithEarlierLife =
        """{"earlierLife":{"timeline":3,"until":"2025-12-31T12:00:00Z","untilRevision":41},""" +
        """ "until":"2025-12-31T12:00:00Z"}""";

    /// <summary>The result of <c>archive inspect</c>.</summary>
    public string Archive { get; set; } = "{}";

    /// <summary>Returns the result of <c>snapshot latest</c> for a folder's URL.</summary>
    public Func<string, string> Snapshots { get; set; } = _ => """{"count":0}""";

    /// <summary>If set, Jobs do not end.</summary>
    public bool AreSlow { get; set; }

    /// <summary>An image that lacks <c>archive inspect</c>, and prints its usage text instead.</summary>
    public string? OldImage { get; set; }

    /// <summary>Every Job that has run.</summary>
    public List<V1Job> Ran { get; } = [];

    public static bool Reads(V1Job job) => job.Name().Contains("-past-", StringComparison.Ordinal);

    public void Tick()
    {
        foreach (V1Job job in api.All<V1Job>().Where(job => !AreSlow && Reads(job)))
        {
            string name = $"{job.Name()}-{job.Uid()}";
            if (api.All<V1Pod>().Any(pod => pod.Name() == name))
                continue;
            Ran.Add(job);
            IList<string> args = job.Spec.Template.Spec.Containers[0].Args;
            string result = args[0] == "archive" ? Archive : Snapshots(args[2]["--in=".Length..]);
            bool fails = !result.StartsWith('{');
            var ended = new V1ContainerStateTerminated
            {
                ExitCode = fails ? 1 : 0,
                Message = fails ? $$"""{"error":"{{result}}","reason":"Other"}""" : result,
            };
            if (args[0] == "archive" && job.Spec.Template.Spec.Containers[0].Image == OldImage)
                (ended.ExitCode, ended.Message) = (1, "Unrecognized command or argument 'inspect'.");
            api.Add(new V1Pod
            {
                Metadata = new V1ObjectMeta
                {
                    Name = name,
                    NamespaceProperty = "default",
                    Labels = job.Spec.Template.Metadata.Labels,
                    OwnerReferences = [job.MakeOwnerReference()],
                },
                Status = new V1PodStatus
                {
                    ContainerStatuses = [new() { Name = SnapshotJob.Container, State = new() { Terminated = ended } }],
                },
            });
        }
    }
}
