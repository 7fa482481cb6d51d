using k8s.Models;
using Kv.Kubernetes.Events;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Recording;
using Microsoft.Extensions.Logging;

namespace Kv.Operator.Hosting.Controllers;

/// <summary>Publishes events to Kubernetes and to the log.</summary>
public sealed class RecordedEvents(EventRecorder recorder, ILogger logger) : IClusterEvents, ISnapshotEvents
{
    public void Publish(V1KvCluster cluster, bool isWarning, string reason, string message) =>
        Publish((k8s.IKubernetesObject<V1ObjectMeta>)cluster, isWarning, reason, message);

    public void LogStep(V1KvCluster cluster, string reason, string message)
    {
        string name = $"{cluster.Namespace()}/{cluster.Name()}";
        Log.Decided(logger, name, reason, message);
    }

    /// <summary>Writes a message about an object to the operator's log, and publishes it as a Kubernetes event of that
    /// object.</summary>
    public void Publish(k8s.IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message)
    {
        string name = $"{about.Namespace()}/{about.Name()}";
        if (isWarning)
            Log.Blocked(logger, name, reason, message);
        else
            Log.Decided(logger, name, reason, message);
        recorder.Publish(about, reason, message, isWarning ? EventType.Warning : EventType.Normal);
    }
}
